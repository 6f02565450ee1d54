import Cluster

/// The facts about one service and its tasks that do not depend on the time, so that passes can share them.
final class ServiceSurvey: Sendable {
  let name: ServiceName
  /// The service: see `ServiceState.admitted`.
  let service: ServiceState
  let pinnedNode: String?
  /// The policy by which tasks are replaced at present.
  let policy: UpdatePolicy
  /// The filled places, by slot (and node).
  let places: [Place]
  let taskCount: Int

  /// Returns nil if the service may have no task.
  init?(of name: ServiceName, in index: TaskIndex, pinnedTo pinnedNode: String?) {
    guard let service = index.layout.services[name]?.admitted else { return nil }
    let isGlobal = service.specification.mode == .global
    let isOnTrial = service.rollout.map { $0.isMoving || $0.isPaused } ?? false
    let tasks = index.tasks(of: name)
    var places: [Place] = []
    for (position, task) in tasks.enumerated() {
      let entry = Place.Entry(
        task, at: position, phase: index.phase(of: task),
        standing: index.standing(of: task, in: service, pinnedTo: pinnedNode),
        facts: index.facts(of: task), isOnTrial: isOnTrial)
      // The tasks come by slot.
      let last = places.last?.slot == task.slot ? places.count - 1 : nil
      let known = isGlobal ? places.firstIndex { $0.slot == task.slot && $0.node == task.node } : last
      if let known {
        places[known].tasks.append(entry)
      } else {
        places.append(Place(slot: task.slot, node: isGlobal ? task.node : nil, tasks: [entry]))
      }
    }
    self.name = name
    self.service = service
    self.pinnedNode = pinnedNode
    policy = service.replacement
    self.places = places
    taskCount = tasks.count
  }
}

/// The tasks that fill one place of a service: one, or two while one takes over from the other.
struct Place {
  /// A class, so that the many loops over a service's tasks copy nothing.
  final class Entry: Sendable {
    let task: DesiredTask
    /// The position among the service's tasks.
    let position: Int
    let phase: TaskReport.Phase?
    let standing: Standing
    /// Whether the task has failed only its health check, which it passed before.
    let mayRecover: Bool
    /// Whether the task may recover, but its node sees no progress.
    let isHung: Bool
    let listensOnPort: Bool
    /// Whether the task awaits the engine's own check: see `TaskReport.awaitsOwnCheck`.
    let awaitsOwnCheck: Bool

    /// - Parameter isOnTrial: the service's rollout is unfinished, so an early pass does not show that a version works.
    init(
      _ task: DesiredTask, at position: Int, phase: TaskReport.Phase?, standing: Standing,
      facts: TaskIndex.Facts?, isOnTrial: Bool
    ) {
      self.task = task
      self.position = position
      self.phase = phase
      self.standing = standing
      let awaitsOwnCheck = facts?.awaitsOwnCheck ?? false
      self.awaitsOwnCheck = awaitsOwnCheck
      let hasWorked = (facts?.wasHealthy ?? false) && !(isOnTrial && awaitsOwnCheck)
      mayRecover = phase == .unhealthy && standing.isFailed && hasWorked
      isHung = mayRecover && facts?.isHung ?? false
      listensOnPort = facts?.listensOnPort ?? false
    }
  }

  var slot: Int
  /// A global service's place is a node.
  var node: String?
  /// The place's tasks, by age, the newest last; never empty.
  var tasks: [Entry]

  /// Whether the place's task runs an older revision, and has no successor yet.
  var isOutdated: Bool { tasks.count == 1 && tasks[0].standing == .outdated }
}
