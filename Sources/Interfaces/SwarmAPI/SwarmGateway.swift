public import APIDocuments
public import Cluster
public import Manager

/// The manager, for the requests that its view alone cannot answer.
public protocol SwarmGateway: Sendable {
  /// Returns once the view holds everything that was acknowledged before the call.
  func barrier() async throws(GatewayError)

  /// Reviews an intent, proposes it and waits until this manager has applied it.
  func submit(_ intent: Intent, origin: String) async throws(GatewayError) -> (
    outcome: Outcome, warnings: [DeployWarning]
  )

  func endedTasks(on node: String) async throws -> [EndedTask]

  /// Passes on the output of a service's containers on one node, at the pace of `take`.
  func readLogs(
    of service: ServiceName, on node: String, tail: Int?, sinceMilliseconds: Int64?, follows: Bool,
    take: @Sendable (LogLine) async throws -> Void) async throws
}
