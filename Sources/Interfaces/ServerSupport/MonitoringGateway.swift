public import APIDocuments

/// The operator API's access to the node's monitoring. No call goes through the Raft log.
public protocol MonitoringGateway: Sendable {
  func monitoring() async -> NodeMonitoring
  /// This node's measurements, and the last ones of its peers.
  func measurements() async -> [NodeMonitoring]
  /// Requests the stack's routes and counts its responses now. It takes 3 s at most.
  func refresh(stack: String) async
  /// Remembers the notice until its manager is heard again, or removed.
  func note(_ store: NodeMonitoring.RefusedStore)
  /// - Parameter since: the history begins at this time, in milliseconds since 1970; nil for none.
  func usage(historySince since: Int64?) async -> NodeUsage
  /// Sends a test message to each receiver of this manager.
  func testReceivers() async -> [ReceiverTest]
}
