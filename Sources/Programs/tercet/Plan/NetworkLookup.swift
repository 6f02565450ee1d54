import APIClient
import APIDocuments
import Cluster

/// Reads the cluster network's status once, and only for a stack that depends on it.
final class NetworkLookup {
  private let client: OperatorClient
  private var known: ClusterStatus?

  init(_ client: OperatorClient) { self.client = client }

  /// The network, as a quorum confirmed it at the first call; nil if the cluster has none.
  func status() async throws -> NetworkStatus? {
    if known == nil { known = try await client.status(isCurrent: true) }
    return known?.network
  }

  func isActive() async throws -> Bool { try await status()?.active ?? false }

  /// Whether a database can admit only the containers on its own networks.
  func tellsContainersApart() async throws -> Bool {
    guard try await isActive() else { return false }
    return try await client.featureLevel() ?? .first >= .scopesDatabaseClients
  }
}
