public import APIDocuments

/// The operator API's access to the node's monitoring. No call goes through the Raft log.
public protocol MonitoringGateway: Sendable {
  func monitoring() async -> NodeMonitoring
  /// - Parameter since: the history begins at this time, in milliseconds since 1970; nil for none.
  func usage(historySince since: Int64?) async -> NodeUsage
  /// Sends a test message to each receiver of this manager.
  func testReceivers() async -> [ReceiverTest]
}
