import APIClient
import APIDocuments

/// Answers a command's questions about the cluster before the command changes anything.
///
/// The status and the list of nodes are each requested once, and only when a question needs them. The status needs a
/// quorum, so requesting it in advance would fail commands that can do without a quorum.
final class Preflight {
  private enum Nodes {
    case notRequested
    /// The manager is of level 6, which has no list of nodes, and no `ClusterCapability`.
    case unsupported
    case listed(NodeList)
  }

  let client: OperatorClient
  private var knownStatus: ClusterStatus?
  private var nodes = Nodes.notRequested

  init(_ client: OperatorClient) { self.client = client }

  /// The status, as a quorum confirmed it at the first call.
  func status() async throws -> ClusterStatus {
    if let knownStatus { return knownStatus }
    let status = try await client.status(isCurrent: true)
    knownStatus = status
    return status
  }

  /// False also if the manager is too old to have a cluster network.
  func hasActiveNetwork() async throws -> Bool {
    try await status().network?.active ?? false
  }

  func supports(_ capability: ClusterCapability) async throws -> Bool {
    if case .notRequested = nodes { nodes = try await client.nodes().map(Nodes.listed) ?? .unsupported }
    guard case .listed(let list) = nodes else { return false }
    return list.supports(capability)
  }

  /// - Throws: `CommandFailure` with `refusal` if the cluster lacks the capability.
  func require(_ capability: ClusterCapability, refusal: String) async throws {
    guard try await supports(capability) else { throw CommandFailure(.error, refusal) }
  }

  /// - Throws: `CommandFailure` with `refusal` if the manager that answers lacks the capability.
  func require(_ capability: ManagerCapability, refusal: String) async throws {
    try await status().require(capability, refusal: refusal)
  }
}
