/// Decides from all nodes' probes whose data path is broken.
package struct DataPathVerdicts: Sendable {
  private let reports: [String: DataPathReport]

  /// - Parameter reports: by node; only recent ones.
  package init(_ reports: [String: DataPathReport]) { self.reports = reports }

  /// Whether the node's path is broken while that of one of the `alternatives` works. A node that works is never
  /// withdrawn, so they never all are.
  ///
  /// - Parameter alternatives: the nodes that would take visitors.
  package func withdraws(_ node: String, alternatives: [String]) -> Bool {
    isBroken(node) && alternatives.contains(where: works)
  }

  private func works(_ node: String) -> Bool {
    let passed = reports[node]?.passed ?? []
    return passed.contains(.name) && passed.contains(.service) && !isBroken(node)
  }

  func faults(of node: String) -> [DataPathStep] { reports[node]?.faults.map(\.step) ?? [] }

  func isBroken(_ node: String) -> Bool {
    guard reports.values.contains(where: { !$0.faults.isEmpty }) else { return false }
    let hasLocalFault = reports[node]?.faults.contains { $0.step.peer == nil } == true
    return hasLocalFault || isUnreachable(node) || reachesNobody(node)
  }

  // A failure between two nodes can be either's. It counts against one only with evidence from another probe.

  /// No node reaches its tasks, while the tasks of another node are reached. It takes two nodes that fail: with one,
  /// the fault may be that node's.
  private func isUnreachable(_ node: String) -> Bool {
    let reached = reached
    return !reached.isEmpty && !reached.contains(node)
      && reports.values.count(where: { $0.faults.contains { $0.step == .peer(node) } }) >= 2
  }

  /// It reaches no node's tasks, not even those that others reach.
  private func reachesNobody(_ node: String) -> Bool {
    guard let own = reports[node], own.passed.allSatisfy({ $0.peer == nil }) else { return false }
    return !reached.isDisjoint(with: own.faults.compactMap(\.step.peer))
  }

  private var reached: Set<String> { Set(reports.values.flatMap { $0.passed.compactMap(\.peer) }) }
}

extension DataPathStep {
  public var peer: String? { if case .peer(let name) = self { name } else { nil } }
  public var database: String? { if case .database(let name) = self { name } else { nil } }
}
