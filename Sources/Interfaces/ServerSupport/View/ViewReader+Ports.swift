import Cluster

// Published ports on which nothing listens.

extension ViewReader {
  /// One for each service, as in "service shop/web: nothing listens on port 90 (published as 9090) on a, b".
  var portProblems: [Problem] {
    state.services.keys.compactMap { name in
      let tasks = state.tasks(of: name).filter { !closedPorts(of: $0).isEmpty }
      guard let text = Self.describe(closed: tasks.flatMap(closedPorts)) else { return nil }
      let nodes = Set(tasks.map(\.node)).sorted().joined(separator: ", ")
      return Problem(.portClosed, "service \(name): \(text) on \(nodes)", subject: name.description)
    }
  }

  /// Nil unless the task has a closed port.
  func closedPortMessage(of task: Task) -> String? { Self.describe(closed: closedPorts(of: task)) }

  private func closedPorts(of task: Task) -> [Port] {
    guard let closed = report(of: task.id)?.closedPorts, !closed.isEmpty, freshReport(of: task.node) != nil
    else { return [] }
    let ports = state.services[task.service]?.balancedPorts(of: task.revision) ?? []
    return ports.filter { closed.contains($0.published) }
  }

  private static func describe(closed ports: [Port]) -> String? {
    guard !ports.isEmpty else { return nil }
    let names = Set(ports).sorted { ($0.target, $0.published) < ($1.target, $1.published) }
      .map { "port \($0.target) (published as \($0.published))" }
    return "nothing listens on " + names.joined(separator: " or ")
  }
}
