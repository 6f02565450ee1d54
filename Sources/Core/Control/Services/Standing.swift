import Cluster
import Raft

/// A committed task's status relative to the desired state.
enum Standing: Hashable {
  /// The right revision on the right node; `serving` once it does its work.
  case good(serving: Bool)
  /// It ended with a success and is not to run again.
  case finished
  /// It failed and is not restarted (`condition: none`).
  case abandoned(message: String)
  /// It ended or is unhealthy, and is to be replaced.
  case failed(message: String)
  /// Its node is lost, or the node's container engine is unreachable.
  case lost
  /// Its node is drained, no longer fits the service's constraints, or does not hold the service's data.
  case leaving
  /// It runs an older revision.
  case outdated

  var isServing: Bool { self == .good(serving: true) || self == .finished }

  var isGood: Bool {
    if case .good = self { true } else { false }
  }

  var isFailed: Bool {
    if case .failed = self { true } else { false }
  }

  var isAbandoned: Bool {
    if case .abandoned = self { true } else { false }
  }

  /// Whether it keeps its place for now: it does its work, or will soon.
  var holds: Bool {
    switch self {
    case .good, .finished, .abandoned, .leaving, .outdated: true
    case .failed, .lost: false
    }
  }
}

extension ControllerInput {
  func standing(of task: Task, in service: ServiceState) -> Standing {
    // A done task does not depend on its node's health.
    if task.isDone, service.specification.isOver(succeeded: !task.hasFailed) {
      guard task.revision == service.revision else { return .outdated }
      return task.hasFailed ? .abandoned(message: "it failed") : .finished
    }
    guard state.nodes[task.node, \.health] == .ready, !engineless.contains(task.node) else {
      // A global task cannot move, so on a drained node it is removed rather than awaited.
      let isLeft =
        service.specification.mode == .global && state.nodes[task.node, \.availability] == .drained
      return isLeft ? .leaving : .lost
    }
    let phase = phase(of: task)
    switch phase {
    case .ended(let succeeded, let message)?:
      let isOver = service.specification.isOver(succeeded: succeeded)
      // An old revision that is over still makes way for the new one.
      if isOver, task.revision == service.revision {
        return succeeded ? .finished : .abandoned(message: message)
      }
      if !isOver { return .failed(message: message) }
    case .unhealthy?:
      let message = "its health check fails"
      if !service.specification.isOver(succeeded: false) { return .failed(message: message) }
      if task.revision == service.revision { return .abandoned(message: message) }
    case .serving?, .healthy?, .starting?, .preparing?, nil:
      break
    }
    if state.nodes[task.node, \.takesTasks] != true { return .leaving }
    let constraints = service.specification.placement.constraints
    if !constraints.isEmpty, state.nodes[task.node, { $0.satisfies(constraints) }] != true { return .leaving }
    if let pinned = state.pinnedNode(of: task.service), pinned != task.node { return .leaving }
    if task.revision != service.revision { return .outdated }
    return .good(serving: phase == .serving)
  }
}

/// The tasks that fill one place of a service: one, or two while one takes over from the other.
struct Place {
  var slot: Int
  /// A global service's place is a node.
  var node: String?
  /// By age, the newest last; never empty.
  var tasks: [(task: Task, standing: Standing)]
}

extension ControllerInput {
  /// A service's filled places, by slot (and node).
  func places(of name: ServiceName, _ service: ServiceState) -> [Place] {
    let isGlobal = service.specification.mode == .global
    let tasks = index.tasks(of: name)
    var places: [Place] = []
    places.reserveCapacity(tasks.count)
    for task in tasks {
      let entry = (task: task, standing: standing(of: task, in: service))
      // The tasks come by slot.
      let last = places.last?.slot == task.slot ? places.count - 1 : nil
      let known = isGlobal ? places.firstIndex { $0.slot == task.slot && $0.node == task.node } : last
      if let known {
        places[known].tasks.append(entry)
      } else {
        places.append(Place(slot: task.slot, node: isGlobal ? task.node : nil, tasks: [entry]))
      }
    }
    return places
  }

  /// Whether an orphaned container of a slot still runs, on `fixed` or on any node. A stop-first service
  /// waits for it to exit, but not for Docker to remove it.
  func hasOrphan(of name: ServiceName, slot: Int, on fixed: String? = nil) -> Bool {
    let prefix = "\(name.stack)_\(name.service).\(slot)."
    return index.orphans.contains { node, container in
      (fixed == nil || fixed == node) && container.hasPrefix(prefix) && state.nodes[node, \.health] == .ready
    }
  }
}
