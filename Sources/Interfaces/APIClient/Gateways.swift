public import APIDocuments

/// Machines that carry connections to the nodes that the client cannot reach. They are not trusted: TLS runs through them.
public protocol Gateways: Sendable {
  /// The names of those to try for a node, the best first.
  func candidates(for node: NodeEndpoint) async -> [String]

  /// Returns the path of a Unix socket that leads to the node's operator port.
  ///
  /// - Throws: `NodeFailure`.
  func socket(to node: NodeEndpoint, through gateway: String) async throws -> String

  /// Whether the node was last reached through a gateway, also by an earlier process.
  func areNeeded(for node: NodeEndpoint) async -> Bool
  func record(areNeeded: Bool, for node: NodeEndpoint) async
}
