public import APIDocuments

/// What the operator API asks of the node's monitoring. None of it goes through the log.
public protocol MonitoringGateway: Sendable {
  func monitoring() async -> NodeMonitoring
  /// - Parameter since: the history begins at this time, in milliseconds since 1970; nil for none.
  func usage(historySince since: Int64?) async -> NodeUsage
}
