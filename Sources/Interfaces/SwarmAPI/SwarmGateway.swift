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

  /// The output of a service's containers on one node.
  func logs(of service: ServiceName, _ range: LogRange, on node: String) async throws -> LogStream<LogLine>
}
