public import Cluster
import Timing

// MARK: The job on events

extension ExampleStack {
  public static let repair = ServiceName(stack: "example", service: "repair")
}

/// The effects of the job `repair`, judged by the machines and not by the leader's observations.
struct EventJobModel: Sendable {
  /// When the store last started after an outage; nil once a later task of the job has succeeded or a run was stopped.
  fileprivate var damagedAt: Instant?
  /// The holder that the last task to succeed was told of, as a DNS record would keep it.
  private var record: String?
  /// The map is looked up only.
  fileprivate var started: [TaskID: (at: Instant, holder: String?)] = [:]

  /// The last revision of `web` that was seen to be rejected.
  fileprivate var rejected: UInt64 = 0

  /// Returns whether the task was one of the job's.
  mutating func succeed(_ task: TaskID) -> Bool {
    guard let start = started[task] else { return false }
    if let damagedAt, start.at > damagedAt { self.damagedAt = nil }
    record = start.holder
    return true
  }

  /// An operator who stops a run takes over its work. Only later events need a run.
  fileprivate mutating func stop(in state: State) {
    damagedAt = nil
    record = state.ingresses[ExampleStack.repair.stack]?.holder
  }

  /// Describes an event whose run has not succeeded; nil if there is none.
  func shortfall(in state: State) -> String? {
    guard let job = state.jobs[ExampleStack.repair] else { return nil }
    if let run = job.activeRuns.first { return "run \(run.number) of the job on events is \(run.phase)" }
    if damagedAt != nil || !job.awaitedServices.isEmpty {
      return "no run has succeeded since the store's outage"
    }
    let holder = state.ingresses[ExampleStack.repair.stack]?.holder
    return record == holder ? nil : "the job's record names \(record ?? "nobody"), not \(holder ?? "nobody")"
  }
}

extension ClusterSimulation {
  private static let releaseVariable = "SHOP_RELEASE"

  /// Checks `Invariant.jobsReturnWithService`.
  mutating func checkReturnOfJob(in state: State) {
    guard let model = eventJob, let job = state.services[ExampleStack.repair],
      let web = state.services[ExampleStack.web], let rollout = web.rollout
    else { return }
    if let run = state.jobs[ExampleStack.repair]?.runs.last, run.trigger == .deploy {
      violate(.jobsReturnWithService, "a change of the job on events has started run \(run.number)")
    }
    guard case .rollingBack(.failure) = rollout.phase, rollout.from > model.rejected else { return }
    eventJob?.rejected = rollout.from
    guard state.featureLevel > .minimum else { return }
    if state.returnedJobs(with: ExampleStack.web) == [ExampleStack.repair] { counters[.returnedJobs] += 1 }
    let release = job.specification.template.environment[Self.releaseVariable]
    if job.revision == rollout.from, release != web.specification.template.environment[Self.releaseVariable] {
      violate(.jobsReturnWithService, "the job on events keeps \(release ?? ""), which web has rejected")
    }
  }

  /// No run is owed while the store's outage waits for an operator.
  var eventShortfall: String? {
    guard let eventJob, let state = newestState, !isStoreRefused(in: state) else { return nil }
    return eventJob.shortfall(in: state)
  }

  /// Call this for each operation that has just ended.
  mutating func noteForEventJob(endOf operation: ClusterOperation, in state: State) {
    guard operation.kind == .jobRun, operation.subject == ExampleStack.repair.description,
      state.jobs[ExampleStack.repair]?.runs.last?.phase == .stopped
    else { return }
    eventJob?.stop(in: state)
  }

  /// The example stack, with the job on events if the scenario has one.
  func addingEventJob(to stack: Stack) -> Stack {
    guard eventJob != nil else { return stack }
    var job = Job()
    job.runsAfterOutageOf = [ExampleStack.store.service]
    job.runsAfterIngressMove = stack.ingress == nil ? nil : true
    var service = Service(
      name: ExampleStack.repair.service, template: TaskTemplate(image: "repair:1"),
      restart: RestartPolicy(condition: .none, delay: .seconds(1)))
    service.job = job
    var stack = stack
    // The job shares each new release with `web`.
    for place in stack.services.indices where stack.services[place].name == ExampleStack.web.service {
      let release = Setting(Self.releaseVariable, stack.services[place].template.image)
      stack.services[place].template.environment.append(release)
      service.template.environment = [release]
    }
    stack.services = (stack.services + [service]).sorted { $0.name < $1.name }
    return stack
  }

  /// An engine starts a task. Of the job's first two attempts, one in three fails.
  mutating func noteForEventJob(_ launch: TaskLaunch, on index: Int) {
    let task = launch.task
    guard !machines[index].containers.running.contains(where: { $0.task == task.id }) else { return }
    if task.service == ExampleStack.repair {
      let start = (at: now, holder: launch.template.environment["TERCET_INGRESS_NODE"])
      eventJob?.started[task.id] = start
      let draw = chance.draw(.work, task.id.rawValue)
      schedule(
        .workEnds(machine: index, task.id, succeeded: task.attempt >= 2 || draw % 3 != 0),
        after: .milliseconds(300 + Int(draw >> 8 % 2_000)))
    } else if task.service == ExampleStack.store,
      newestState?.jobs[ExampleStack.repair]?.servers(of: task.service.service) != nil,
      !machines.contains(where: { $0.containers.running.contains { $0.isOfStore && $0.isHealthy } })
    {
      let time = now
      eventJob?.damagedAt = time
    }
  }
}

extension ContainerObservation {
  var isOfRepair: Bool { isOf(ExampleStack.repair) }
}
