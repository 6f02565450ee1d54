import APIDocuments
import Cluster
import Manager
import Raft

extension ViewReader {
  /// Less than a probe takes for a verdict. A node may count as lost only much later.
  private static let silenceOfCutOffNode = Duration.seconds(5)

  /// Nil for a node that is silent or runs no probe.
  func dataPath(of node: String) -> DataPathStatus? {
    guard let report = dataPathReport(of: node), let network = freshReport(of: node)?.network,
      let port = network.settings?.port
    else { return nil }
    return DataPathDiagnosis(report, gateways: network.reached, port: port).status
  }

  /// Why this node's data path keeps it from taking visitors; nil if it does not.
  var dataPathObstacle: String? {
    var reports: [String: DataPathReport] = [:]
    for node in state.nodes.keys { reports[node] = dataPathReport(of: node) }
    // The load balancer in front may not list the workers.
    let isWorker = state.access.worker(named: view.node) != nil
    let alternatives = reports.keys.filter { isWorker || state.access.worker(named: $0) == nil }.filter {
      node in
      state.nodes[node, { $0.health == .ready && $0.availability != .drained }] == true
        && freshReport(of: node)?.isShuttingDown == false && isHeard(node)
    }
    guard DataPathVerdicts(reports).withdraws(view.node, alternatives: alternatives) else { return nil }
    let fault =
      dataPath(of: view.node)?.faults.first?.message ?? "other nodes reach none of its task addresses"
    return "its data path is broken: \(fault)"
  }

  /// Without the faults that a silent node at the other end explains.
  private func dataPathReport(of node: String) -> DataPathReport? {
    guard var report = freshReport(of: node)?.network?.dataPath else { return nil }
    report.faults.removeAll { fault in
      let otherEnd = fault.step.peer ?? fault.step.database.flatMap { state.databases[$0]?.primary }
      return otherEnd.map(isHeard) == false
    }
    return report
  }

  private func isHeard(_ node: String) -> Bool {
    view.reports.contains { $0.report.description.name == node && $0.age <= Self.silenceOfCutOffNode }
  }
}
