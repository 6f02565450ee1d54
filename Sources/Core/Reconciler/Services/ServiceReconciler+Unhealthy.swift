import Cluster
import Raft

// MARK: Tasks that were healthy, and fail their check

/// Such a task may only be busy. It is avoided while another task of its service serves, and is the last resort
/// otherwise: a slow answer is better than none.
struct UnhealthyTasks: Sendable {
  /// Those that get no traffic, sorted.
  fileprivate(set) var avoided: [TaskID] = []
  /// Since when another task has served in the place of each.
  fileprivate var relievedSince = SortedMap<TaskID, Instant>()
}

extension ServiceReconciler {
  /// Replicas under one load fail their checks together. Each node waits this long for newer reports, or all would leave the
  /// traffic to each other.
  private static let reportPatience = Duration.seconds(1)
  /// Only a bound tells a long queue of requests from a task that hangs.
  private static let busyDrainLimit = Duration.seconds(120)

  mutating func noteUnhealthyTasks(_ pass: Pass, _ state: State) {
    var next = UnhealthyTasks()
    for container in containers ?? lastContainers ?? [] where container.mayRecover {
      guard let task = state.tasks[container.task], !state.isJob(task.service) else {
        next.avoided.append(container.task)
        continue
      }
      func serves(_ report: TaskReport) -> Bool {
        report.phase == .serving && task.service.named(report.name)
      }
      let isRelievedHere = taskReports(state).contains(where: serves)
      guard isRelievedHere || pass.others.contains(where: { $0.tasks.contains(where: serves) }) else {
        continue
      }
      let since = unhealthy.relievedSince[task.id] ?? pass.now
      next.relievedSince[task.id] = since
      if isRelievedHere || balancing?.contains(task.id) != true || pass.now - since >= Self.reportPatience {
        next.avoided.append(task.id)
      }
    }
    unhealthy = next
  }

  /// How long an orphan's running requests are waited for. Without a health check nobody would have stopped a busy task,
  /// so it gets more than its grace period, unless a successor, a drain or an operation waits for its end.
  mutating func drainLimit(of container: ContainerObservation, grace: Duration, _ pass: Pass, _ state: State)
    -> Duration
  {
    guard container.mayRecover, state.nodes[node]?.availability == .active,
      let name = state.services.keys.first(where: { $0.named(container.name) }),
      let service = state.services[name], service.mayRunTwice, !state.hasStopped(container.task, of: name)
    else { return grace }
    let elsewhere = service.specification.mode == .global ? [] : pass.others.flatMap(\.tasks)
    let slot = container.name.dropLast(container.task.description.count)
    // A successor that has never been healthy may need the container's room, volume or locks.
    let isReplaced = (taskReports(state) + elsewhere).contains {
      $0.task != container.task && $0.name.hasPrefix(slot)
        && ($0.phase == .serving || $0.phase == .healthy || $0.wasHealthy)
    }
    return isReplaced ? max(grace, Self.busyDrainLimit) : grace
  }
}

extension ContainerObservation {
  var mayRecover: Bool { condition == .running && health == .unhealthy && wasHealthy }

  /// - Parameter avoided: see `UnhealthyTasks.avoided`.
  func getsTraffic(avoiding avoided: [TaskID]) -> Bool { isHealthy || mayRecover && !avoided.contains(task) }
}
