import Cluster
import Raft

/// A committed task's status relative to the desired state.
enum Standing: Hashable {
  /// The right revision on the right node; `serving` once it does its work.
  case good(serving: Bool)
  /// It ended with a success and is not to run again.
  case finished
  /// It failed and is not restarted (`condition: none`).
  case abandoned(message: FailureText)
  /// It ended or is unhealthy, and is to be replaced.
  case failed(message: FailureText)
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

extension TaskIndex {
  /// - Parameter pinned: see `VolumePins.pinnedNode(of:)`.
  func standing(of task: DesiredTask, in service: ServiceState, pinnedTo pinned: String?) -> Standing {
    // A done task does not depend on its node's health.
    if task.isDone, service.specification.isOver(succeeded: !task.hasFailed) {
      guard task.revision == service.revision else { return .outdated }
      return task.hasFailed ? .abandoned(message: "it failed") : .finished
    }
    guard layout.nodes[task.node]?.health == .ready, !engineless.contains(task.node) else {
      // A global task cannot move, so on a drained node it is removed rather than awaited.
      let isLeft =
        service.specification.mode == .global && layout.nodes[task.node]?.availability == .drained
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
      let message: FailureText = "its health check fails"
      if !service.specification.isOver(succeeded: false) { return .failed(message: message) }
      if task.revision == service.revision { return .abandoned(message: message) }
    case .serving?, .healthy?, .starting?, .preparing?, nil:
      break
    }
    if layout.nodes[task.node]?.takesTasks != true { return .leaving }
    let constraints = service.specification.placement.constraints
    if !constraints.isEmpty, layout.nodes[task.node]?.satisfies(constraints) != true {
      return .leaving
    }
    // Another revision may have its volumes on another node.
    if let pinned, pinned != task.node, task.revision == service.revision { return .leaving }
    if task.revision != service.revision { return .outdated }
    return .good(serving: phase == .serving)
  }
}

extension ControllerInput {
  func standing(of task: DesiredTask, in service: ServiceState) -> Standing {
    index.standing(
      of: task, in: service, pinnedTo: state.pins.pinnedNode(of: task.service, revision: service.revision))
  }

  /// Whether an orphaned container of a slot still runs, on `fixed` or on any node. A stop-first service
  /// waits for it to exit, but not for Docker to remove it.
  func hasOrphan(of name: ServiceName, slot: Int, on fixed: String? = nil) -> Bool {
    !orphans(of: name, slot: slot, on: fixed).isEmpty
  }

  /// The running orphans of a slot on the nodes that are not lost.
  func orphans(of name: ServiceName, slot: Int, on fixed: String?) -> [TaskReport] {
    index.orphans.filter { node, report in
      (fixed == nil || fixed == node) && report.isOf(name, slot: slot) && state.nodes[node]?.health == .ready
    }.map(\.report)
  }
}
