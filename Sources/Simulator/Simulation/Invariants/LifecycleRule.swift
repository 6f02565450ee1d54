import Cluster
import Manager
import Timing

/// The invariants about the end of a task and the start of its replacement.
struct LifecycleRule: Sendable {
  /// The time for reports, decisions, the pause between two stops, and the models' coarse steps.
  static let slack = Duration.seconds(12)

  /// The last time of a fault other than a container's, or of a request that may stop tasks and is no update.
  var troubledAt: Instant?
  /// When a hung task's container last ended. The next one has had to wait for that.
  var hungTaskEndedAt = Instant.origin
  /// The scheduler's kind, or nil without a scheduler.
  var scheduler: SchedulerKind?
  /// By machine, the last time at which no other node could tell the leader of it and its containers.
  var unreachedAt = SmallMap<Int, Instant>()

  /// The setup is over.
  mutating func begin() {
    troubledAt = nil
    unreachedAt = SmallMap()
  }

  /// Whether nothing else has happened since shortly before an instant.
  func isUntroubled(since instant: Instant) -> Bool { troubledAt.map { instant - $0 > Self.slack } ?? true }
}

extension ClusterSimulation {
  mutating func noteForLifecycle(after incident: Incident) {
    if case .container = incident { return }
    noteUnreachedNodes()
    // To the machine whose clock has jumped, all others have been silent.
    if case .clockJump = incident { for index in machines.indices { lifecycle.unreachedAt[index] = now } }
    if incident.isFault { noteFault() }
  }

  private mutating func noteFault() {
    let time = now
    lifecycle.troubledAt = time
    latePorts?.faultAt = time
  }

  mutating func noteForLifecycle(_ intent: Intent) {
    switch intent {
    case .deploy, .restart, .purge: break
    default: lifecycle.troubledAt = now
    }
  }

  mutating func sampleLifecycle() {
    if harm.fault != nil { noteFault() }
    noteUnreachedNodes()
    guard machines.indices.contains(where: { !machines[$0].containers.hung.isEmpty }) else { return }
    guard canSchedule, taken.count == machines.count,
      images.values.allSatisfy({ $0 == .healthy }), let state = newestState
    else {
      lifecycle.troubledAt = now
      return
    }
    for index in machines.indices {
      for task in machines[index].containers.hung {
        checkEnd(of: task, on: index, tolerance: state.settings.tolerance.duration)
      }
    }
  }

  // MARK: `Invariant.singleTaskRunsOnce`

  /// A node that is back has ended the containers that the log has given up by then, also hung ones.
  private static let caughtUpWithin = Duration.seconds(30)

  private mutating func noteUnreachedNodes() {
    guard lifecycle.scheduler != nil else { return }
    let leader = leader.flatMap { hasQuorum($0) ? $0 : nil }
    let excluded = recovery?.excluded ?? []
    // No link accepts a manager that is quarantined or not admitted yet.
    let members = taken.filter {
      !excluded.contains($0) && (machines[$0].predecessor == nil || hasJoined($0))
    }
    for index in machines.indices where machines[index].configuration.node.runsContainers {
      if !members.contains(index) || !isReached(index, leader: leader, among: members) {
        lifecycle.unreachedAt[index] = now
      }
    }
  }

  /// Whether the leader can learn that the node runs, from the node itself or from one other.
  private func isReached(_ index: Int, leader: Int?, among members: [Int]) -> Bool {
    func works(_ host: Int) -> Bool {
      isAwake(host) && !machines[host].disk.hasFault && machines[host].disk.latency == .zero
    }
    func areInTouch(_ one: Int, _ other: Int) -> Bool {
      one == other
        || flapping.isEmpty && network.isSound(from: one, to: other, at: now)
          && network.isSound(from: other, to: one, at: now)
    }
    guard works(index), !machines[index].containers.isDown, !machines[index].containers.isFailing else {
      return false
    }
    guard let leader else { return members.allSatisfy { !works($0) || areInTouch(index, $0) } }
    if areInTouch(index, leader) { return true }
    // With a drain, an operator gives up a node that the leader does not hear.
    return !checksDrains && members.contains { works($0) && areInTouch(index, $0) && areInTouch($0, leader) }
  }

  /// An engine is about to start the scheduler.
  mutating func checkSingleTask(_ task: DesiredTask, on index: Int) {
    // To forget a node is to declare it unreachable for good.
    func wasUnreached(_ host: Int) -> Bool {
      forgottenNodes.contains(machines[host].name)
        || lifecycle.unreachedAt[host].map { now - $0 < Self.caughtUpWithin } == true
    }
    guard !machines[index].containers.has(task.id), !wasUnreached(index) else {
      return
    }
    for host in machines.indices where !wasUnreached(host) {
      for other in machines[host].containers.running where other.isRunning && other.isOf(task.service) {
        violate(
          .singleTaskRunsOnce,
          "\(machines[index].name) starts \(task.containerName), while \(other.name) runs on \(machines[host].name)"
        )
      }
    }
  }

  // MARK: `Invariant.replacementFitsMemory`

  /// An engine is about to start a task of `large`. A second copy overfills the node, which kills its neighbour.
  mutating func takeMemory(for task: DesiredTask, on index: Int) {
    let copies = machines[index].containers.running.filter { $0.isRunning && $0.isOf(task.service) }
    guard let old = copies.first, !machines[index].containers.has(task.id) else { return }
    machines[index].containers.kill(ExampleStack.neighbour)
    guard let hang = machines[index].containers.hang(of: old.task),
      lifecycle.isUntroubled(since: hang.since)
    else { return }
    violate(
      .replacementFitsMemory,
      "\(machines[index].name) starts \(task.containerName) beside \(old.name), which kills their neighbour")
  }

  // MARK: `Invariant.hungTaskEnds`

  private mutating func checkEnd(of task: TaskID, on index: Int, tolerance: Duration) {
    guard let watched = machines[index].containers.hang(of: task)?.watchedSince,
      let application = machines[index].containers.applications[task],
      let checkTime = application.unhealthyAfter
    else { return }
    let since = max(watched, lifecycle.troubledAt ?? .origin, lifecycle.hungTaskEndedAt)
    guard now - since > checkTime + tolerance + application.gracePeriod + LifecycleRule.slack else { return }
    violate(
      .hungTaskEnds,
      "a task of \(application.service) still runs, although it has hung on \(machines[index].name) for "
        + "\((now - watched).milliseconds / 1_000) s")
  }

  /// The next task could not start beside the hung one, so the service would be down for the rest of its grace period.
  mutating func checkLifecycle(beforeRemoving task: TaskID, on index: Int) {
    if machines[index].containers.hang(of: task) != nil { lifecycle.hungTaskEndedAt = now }
    guard machines.indices.contains(where: { !machines[$0].containers.hung.isEmpty }),
      let last = machines[index].containers.running.first(where: { $0.task == task }), last.isOfWeb,
      machines[index].containers.answers(last),
      let healthyAt = machines[index].containers.applications[task]?.healthyAt,
      // The leader may abandon a task before it hears that it works.
      now - healthyAt > Self.crashNoticedWithin,
      let state = newestState, let service = state.services[ExampleStack.web],
      state.desiredTasks(of: service) == 1, service.rollout?.phase == .updating,
      !isStoppedOnPurpose(ExampleStack.web, in: state), workingWebTasks == 1
    else { return }
    for host in machines.indices {
      for earlier in machines[host].containers.running
      where earlier.sharesSlot(with: last) && earlier.task < task && !state.tasks.has(earlier.task) {
        guard let hang = machines[host].containers.hang(of: earlier.task), hang.isStuck,
          hang.since.milliseconds < last.startedMilliseconds, lifecycle.isUntroubled(since: hang.since)
        else { continue }
        violate(.hungTaskEnds, "an update stops \(last.name), although the hung \(earlier.name) still runs")
      }
    }
  }
}
