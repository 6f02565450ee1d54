import Timing

// MARK: Runs after events

extension JobState {
  /// A service as the leader last saw it.
  struct ObservedService: Hashable, Sendable {
    var name: String
    /// The service's servers; empty during an outage.
    var servers: [String]
  }

  public var latestEventRun: JobRun? { runs.last { $0.trigger.isEvent } }

  /// The observed services that are in an outage. A run is due when they return.
  public var awaitedServices: [String] { observed.filter { $0.servers.isEmpty }.map(\.name) }

  /// The service's servers, or nil if the service has not served since the job named it.
  public func servers(of service: String) -> [String]? { observed.first { $0.name == service }?.servers }

  /// The newest event wins: its run takes the place of those that have not started.
  mutating func appendEvent(_ trigger: JobRun.Trigger, cause: String, at milliseconds: Int64) {
    skipWaitingRuns(because: .replacedByEvent)
    append(trigger, due: milliseconds / 1_000, .waiting)
    runs[runs.count - 1].cause = cause
  }

  /// If no server has stayed, there was an outage, even if no leader saw it.
  mutating func observe(_ service: String, servers: [String], at milliseconds: Int64) {
    let before = self.servers(of: service)
    guard before != nil || !servers.isEmpty else { return }
    observed.removeAll { $0.name == service }
    observed.append(ObservedService(name: service, servers: servers))
    observed.sort { $0.name < $1.name }
    guard let before, !servers.isEmpty, Set(before).isDisjoint(with: servers) else { return }
    appendEvent(.outage, cause: "\(service) returned from an outage", at: milliseconds)
  }

  /// A run whose node was lost may have undone the work of a later one, so the later one is repeated.
  mutating func repeatEvent(ifOvertaken run: Int, at milliseconds: Int64) {
    guard let latest = latestEventRun, latest.number > run, !latest.tasks.isEmpty else { return }
    appendEvent(latest.trigger, cause: "run \(run) ended after run \(latest.number) began", at: milliseconds)
  }

  /// Makes every event due again, after its run may have been abandoned.
  mutating func forgetEvents() {
    ingressGeneration = 0
    for index in observed.indices { observed[index].servers = [] }
  }
}

extension Workloads {
  /// The job's state with its events up to date; nil if they are already.
  func recordingEvents(of job: Job, _ name: ServiceName, at milliseconds: Int64) -> JobState? {
    let ingress = job.runsAfterIngressMove == true ? ingresses[name.stack] : nil
    let generation = ingress?.holder == nil ? 0 : ingress?.generation ?? 0
    let services = job.runsAfterOutageOf ?? []
    guard var state = jobs[name],
      state.ingressGeneration != generation || state.observed.contains(where: { !services.contains($0.name) })
    else { return nil }
    state.observed.removeAll { !services.contains($0.name) }
    if let holder = ingress?.holder, state.ingressGeneration != generation {
      state.appendEvent(.ingress, cause: "\(holder) holds the ingress", at: milliseconds)
    }
    state.ingressGeneration = generation
    return state
  }
}

extension Stack {
  /// Why a job's time limit or events are invalid; nil if all are valid.
  var jobRefusal: String? {
    for service in services {
      guard let job = service.job else { continue }
      if let limit = job.timeLimit, limit < .seconds(1) || limit > Service.maximumDuration {
        return "job \(service.name): the time limit is not from one second to a year"
      }
      guard job.hasEvents else { continue }
      if job.runsOnDeploy || service.mode == .global {
        return "job \(service.name) runs after events, so its mode must be `replicated`"
      }
      if job.runsAfterIngressMove == true, ingress == nil {
        return "job \(service.name) runs after the ingress moves, but the stack has no `x-ingress`"
      }
      let known = observableServices
      if let name = job.runsAfterOutageOf?.first(where: { !known.contains($0) }) {
        return "job \(service.name) runs after an outage of \(name), which is not a service of the stack"
      }
    }
    return nil
  }
}
