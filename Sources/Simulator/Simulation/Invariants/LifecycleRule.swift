import Cluster
import Manager
import Raft

/// The invariants about the end of a task and the start of its replacement.
struct LifecycleRule: Sendable {
  /// For reports, decisions, the pause between two stops, and the models' coarse steps.
  static let slack = Duration.seconds(12)

  /// The last time of a fault other than a container's, or of a request that may stop tasks and is no update.
  var troubledAt: Instant?
  /// When a hung task's container last ended. The next one has had to wait for that.
  var hungTaskEndedAt = Instant.origin

  /// Whether nothing else has happened since shortly before an instant.
  func isUntroubled(since instant: Instant) -> Bool { troubledAt.map { instant - $0 > Self.slack } ?? true }
}

extension ClusterSimulation {
  mutating func noteForLifecycle(after incident: Incident) {
    if case .container = incident { return }
    if incident.isFault { lifecycle.troubledAt = now }
  }

  mutating func noteForLifecycle(_ intent: Intent) {
    switch intent {
    case .deploy, .restart, .purge: break
    default: lifecycle.troubledAt = now
    }
  }

  mutating func sampleLifecycle() {
    if harm.fault != nil { lifecycle.troubledAt = now }
    guard machines.indices.contains(where: { !machines[$0].containers.hung.isEmpty }) else { return }
    // Earlier levels do not report a hang.
    guard canSchedule, operations.level >= .current, taken.count == machines.count,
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
