import APIDocuments
import Cluster

extension ViewReader {
  /// Nil for a node that is silent or runs no probe.
  func dataPath(of node: String, _ judge: ServingJudge) -> DataPathStatus? {
    guard let report = judge.dataPath(of: node), let network = freshReport(of: node)?.network,
      let port = network.settings?.port
    else { return nil }
    return DataPathDiagnosis(report, gateways: network.reached, port: port).status
  }
}
