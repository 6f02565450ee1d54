public import Cluster
import Raft

/// The outcome of a `DryRun` for one stack: which tasks find no node, which services have downtime, and what the loss
/// of a zone would do. The controllers decide each of these. This type only reads their decisions, and explains them.
public struct Forecast {
  /// A service of which some tasks find no node.
  public struct Shortfall: Hashable, Sendable {
    public let service: ServiceName
    public let reason: String
  }

  /// The effect of a zone's loss on a service that has all of its tasks there, or on a job.
  public enum Impact: Hashable, Sendable {
    /// The service is down until a task has started in another zone.
    case restarts
    /// The service is down until the zone returns.
    case stops(reason: String)
  }

  private static let noEligibleNode = "no available node fits its constraints"

  /// The shortfalls, sorted by service.
  public private(set) var shortfalls: [Shortfall] = []
  /// The downtimes, sorted by service. A changed secret may also interrupt the services of other stacks.
  public let downtimes: [Downtime]
  private let stack: String
  private var run: DryRun
  /// The stack's jobs that could start a run, without those of update commands.
  private var runnableJobs: [ServiceName] = []

  /// - Parameters:
  ///   - state: a state in which the stack is deployed; its tasks need not be placed yet.
  ///   - former: the state before the deploy; without it the forecast has no downtimes.
  ///   - reports: the nodes' present reports.
  public init(stack: String, in state: State, after former: State? = nil, reports: [Report] = []) {
    var run = DryRun(state, reports: reports)
    var watch = DowntimeWatch(from: former ?? state, to: state)
    watch.observe(run.state, servingThrough: run.state.appliedIndex)
    run.settle { watch.observe($0, servingThrough: $1) }
    downtimes = watch.downtimes(endingIn: run.state)
    self.stack = stack
    self.run = run
    shortfalls = (serviceShortfalls() + placeJobs()).sorted { $0.service < $1.service }
  }

  /// The state once all tasks are placed.
  public var state: State { run.state }

  /// Whether all tasks of all stacks were in their places already.
  public var wasSettled: Bool { !run.hasChangedTasks }

  /// The services and jobs that the loss of a zone would interrupt, sorted.
  ///
  /// - Parameter keepsQuorum: whether the managers outside the zone can still reschedule tasks.
  public func impacts(ofLosing zone: String, keepsQuorum: Bool) -> [(service: ServiceName, impact: Impact)] {
    let before = hosts(in: state)
    let confined = before.filter { $1.allSatisfy { $0.zone == zone } }.map(\.0)
    guard !confined.isEmpty || !runnableJobs.isEmpty else { return [] }
    var trial = run
    trial.lose(zone: zone)
    if keepsQuorum { trial.settle() }
    let after = hosts(in: trial.state)
    var impacts: [(service: ServiceName, impact: Impact)] = confined.map { name in
      guard !after.has(name) else { return (name, .restarts) }
      let cause = trial.unplaceable.first { $0.service == name }?.cause
      return (name, .stops(reason: reason(for: name, without: zone, keepsQuorum: keepsQuorum, cause: cause)))
    }
    for (name, start) in zip(runnableJobs, trial.firstTasks(ofJobs: runnableJobs))
    where !keepsQuorum || start.assignments.isEmpty {
      let cause = Self.cause(of: start.obstacle)
      impacts.append(
        (name, .stops(reason: reason(for: name, without: zone, keepsQuorum: keepsQuorum, cause: cause))))
    }
    return impacts.sorted { $0.service < $1.service }
  }

  /// The ready nodes on which each of the stack's services has a task. Jobs are left out.
  private func hosts(in state: State) -> SortedMap<ServiceName, [Node]> {
    var hosts = SortedMap<ServiceName, [Node]>()
    for task in state.tasks.values where task.service.stack == stack && !task.isDone {
      guard let node = state.nodes[task.node], node.health == .ready,
        let service = state.services[task.service], !service.isJob, !service.isLeaving
      else { continue }
      hosts[task.service, default: []].append(node)
    }
    return hosts
  }

  /// Explains why a service or a job stops.
  ///
  /// - Parameter cause: the scheduler's answer, if it was asked.
  private func reason(for name: ServiceName, without zone: String, keepsQuorum: Bool, cause: String?)
    -> String
  {
    guard let service = state.services[name] else { return Self.noEligibleNode }
    if let node = state.pins.pinnedNode(of: name), state.nodes[node]?.zone == zone {
      return "its data (\(state.pins.pinningVolumes(of: name).joined(separator: ", "))) is on node \(node)"
    }
    if service.isJob, !keepsQuorum { return "the remaining managers have no quorum to start its runs" }
    if service.specification.mode == .global { return "it runs in no other zone" }
    if !service.isJob, service.isNeverRestarted {
      return "its restart condition is `none`, so a task that still runs is not started again"
    }
    guard keepsQuorum else { return "the remaining managers have no quorum to reschedule it" }
    return cause ?? "its volumes are not ready in another zone"
  }

  private func serviceShortfalls() -> [Shortfall] {
    let input = run.input
    return state.services.compactMap { name, service in
      guard name.stack == stack, !service.isJob, !service.isLeaving else { return nil }
      let desired = state.desiredTasks(of: service)
      if service.specification.mode == .global, desired == 0 {
        return Shortfall(service: name, reason: Self.noEligibleNode)
      }
      guard let cause = run.unplaceable.first(where: { $0.service == name })?.cause else { return nil }
      let placed = input.index.tasks(of: name).map { input.standing(of: $0, in: service) }
        .count { $0.isServing || $0.isAbandoned }
      let share = desired == 1 ? "" : "\(max(desired - placed, 1)) of \(desired) tasks: "
      return Shortfall(service: name, reason: share + cause)
    }
  }

  /// Returns the jobs that cannot start a run.
  private mutating func placeJobs() -> [Shortfall] {
    let jobs = state.services.filter { $0.0.stack == stack && $0.1.isJob }
    for (name, service) in jobs where service.needsPin && state.pins.pinnedNode(of: name) == nil {
      run.placeVolumes(ofJob: name)
    }
    var shortfalls: [Shortfall] = []
    for ((name, service), start) in zip(jobs, run.firstTasks(ofJobs: jobs.map(\.0))) {
      if start.assignments.isEmpty {
        shortfalls.append(Shortfall(service: name, reason: Self.cause(of: start.obstacle)))
      } else if service.updatedService == nil {
        runnableJobs.append(name)
      }
    }
    return shortfalls
  }

  private static func cause(of obstacle: JobRun.Reason?) -> String {
    if case .unplaceable(let cause)? = obstacle { cause } else { noEligibleNode }
  }
}
