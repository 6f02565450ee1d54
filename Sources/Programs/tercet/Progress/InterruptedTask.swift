import APIClient
import APIDocuments

/// A task that a drain stops before its replacement starts.
///
/// The node is empty before the replacement exists, and the state does not record where a slot's task was. So the command
/// notes these tasks before it drains the node.
struct InterruptedTask: Equatable, Sendable {
  let service: String
  let slot: Int
  let reason: ServiceStatus.StopReason
  /// Whether it is its service's only task.
  let isSole: Bool
  /// A drain does not wait for the replacement of a task that did not work either.
  let wasWorking: Bool

  /// The running tasks of a node that may not overlap with their replacements.
  static func all(on node: String, among services: [ServiceStatus]) -> [InterruptedTask] {
    services.flatMap { service -> [InterruptedTask] in
      guard let reason = service.stopsFirst else { return [] }
      let isSole = service.desired == 1
      return service.tasks.filter { $0.node == node && ![.completed, .failed, .unknown].contains($0.phase) }
        .map {
          InterruptedTask(
            service: service.name, slot: $0.slot, reason: reason, isSole: isSole,
            wasWorking: service.isReady(slot: $0.slot))
        }
    }
  }

  /// Prints the downtime that a drain of the node causes.
  static func announce(on node: String, _ client: OperatorClient) async -> [InterruptedTask] {
    // The drain's own request follows, and reports a manager that does not answer.
    let services = (try? await client.services(ofStack: nil))?.services ?? []
    let tasks = all(on: node, among: services)
    for task in tasks { StandardError.line("tercet: warning: \(task.announcement)") }
    return tasks
  }

  var name: String { isSole ? service : "\(service).\(slot)" }

  var announcement: String {
    let cause =
      switch reason {
      case .startsOnce: ", because its tasks start once"
      case .writtenOrder: ", because its stack file says `order: stop-first`"
      case .noPort: ", because it listens on no port"
      case .unrecognized: ""
      }
    return "\(name) stops before its replacement starts\(cause); it is down until the new task is ready"
  }

  /// The progress of its replacement, once the task has left the node.
  func progress(in report: ProgressReport) -> Progress {
    guard wasWorking, let status = report.services.first(where: { $0.name == service }),
      !status.isReady(slot: slot)
    else { return .done }
    let replacements = status.tasks.filter { $0.slot == slot }
    if replacements.contains(where: { ![.failed, .unhealthy].contains($0.phase) && $0.stuck != true }) {
      return .moving
    }
    let fault = replacements.isEmpty ? "has no place yet" : "does not work"
    return .halted("\(name) has stopped, and its replacement \(fault); see `tercet ps`")
  }
}

extension ServiceStatus {
  /// Only the number of ready tasks is reported, so a healthy task counts if another slot may be the one that is not ready.
  fileprivate func isReady(slot: Int) -> Bool {
    serving >= desired
      || desired > 1
        && tasks.contains { $0.slot == slot && [.healthy, .serving, .completed].contains($0.phase) }
  }
}
