import APIDocuments

/// A node that can be switched off: nothing runs there and no primary is there, and it does not lead.
struct DrainGoal: Goal {
  let index: UInt64
  let node: String
  /// Whether there is another manager that could lead.
  var transfersLeadership = true

  func progress(in report: ProgressReport) -> Progress {
    guard report.drainedNodes.contains(node) else { return .failed("\(node) was activated meanwhile") }
    let tasks = tasks(in: report)
    let isMoving = report.databases.contains { $0.isUnderWay || $0.primary == node && $0.mayMove }
    guard tasks.allSatisfy({ stays($0, in: report) }), !isMoving, !leads(report) else { return .moving }
    let pinned = report.services.filter { $0.pin?.node == node && $0.pin?.waiting != nil }.map(\.name)
    let others = tasks.filter { !pinned.contains($0.service) }
    let names = others.map { "\($0.service).\($0.slot)" }.joined(separator: ", ")
    let databases = report.databases.filter { $0.primary == node }.map(\.name).joined(separator: ", ")
    let reasons = [
      names.isEmpty ? nil : "no other node takes \(names) (see ports, constraints, limits and reservations)",
      pinned.isEmpty
        ? nil : "\(node) holds the data of \(pinned.joined(separator: ", ")) (see `tercet release --help`)",
      databases.isEmpty ? nil : "no other zone has a copy of \(databases)",
    ].compactMap(\.self)
    guard !reasons.isEmpty else { return .done }
    let reason = reasons.joined(separator: ", ") + ": unavailable while \(node) is down"
    return others.isEmpty ? .stuck(reason) : .halted(reason)
  }

  /// Omits ended tasks: if they run again, they do so on another node.
  private func tasks(in report: ProgressReport) -> [TaskStatus] {
    report.services.flatMap(\.tasks).filter {
      $0.node == node && $0.phase != .completed && $0.phase != .failed
    }
  }

  /// Whether the task has no replacement on another node. A rollout may still make room for one.
  private func stays(_ task: TaskStatus, in report: ProgressReport) -> Bool {
    guard let service = report.services.first(where: { $0.name == task.service }) else { return false }
    // A job's task is never moved: the drain waits for its end.
    if service.job != nil { return false }
    if service.pin?.node == node { return true }
    let isChanging = [.updating, .rollingBack].contains(service.rollout?.phase)
    return !isChanging && !service.tasks.contains { $0.slot == task.slot && $0.node != node }
  }

  /// Without a leader, one is being chosen; it may be this node.
  private func leads(_ report: ProgressReport) -> Bool {
    transfersLeadership && (report.leader == nil || report.leader == node)
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let tasks = tasks(in: report)
    let databases = report.databases.filter { $0.primary == node || $0.isUnderWay }
    let leading = leads(report) ? [ProgressDisplay.Item(name: "leader", text: report.leader ?? "none")] : []
    let jobs = report.services.filter { service in
      service.job != nil && tasks.contains { $0.service == service.name }
    }
    return [.init(name: node, text: "\(tasks.count) tasks left")]
      + jobs.map { .init(name: $0.name, text: "waiting for the job's run to end") }
      + report.services.filter { $0.serving < $0.desired }.flatMap { ServicesGoal.items($0).prefix(1) }
      + databases.map { .init(name: $0.name, text: $0.summary) } + leading
  }
}

extension DatabaseStatus {
  /// Between two primaries, or before the first.
  fileprivate var isUnderWay: Bool { primary == nil && mode != .waiting }

  /// Whether its stack file gives it a second zone.
  fileprivate var mayMove: Bool { zones.count > 1 }
}
