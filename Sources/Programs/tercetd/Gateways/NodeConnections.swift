import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Manager
import ManagerRuntime
import ServerSupport

/// The other nodes' operator API, with this node's certificate.
struct NodeConnections: Sendable {
  let runtime: ManagerRuntime
  let cluster: String
  /// The managers of this node's configuration.
  let members: [ManagerMember]
  let store: CredentialStore

  func connect(to node: String) async throws -> (OperatorClient, OperatorClient.Manager) {
    let reader = ViewReader(await runtime.view())
    let endpoints = reader.managerEndpoints(configured: members) + reader.workerEndpoints
    guard let endpoint = endpoints.first(where: { $0.name == node }) else {
      throw GatewayError.unavailable(reason: "its address is not known")
    }
    let credentials = store.current
    let client = try OperatorClient(
      OperatorClient.Configuration(
        cluster: cluster, managers: [endpoint], authorityPEM: credentials.authorityPEM,
        certificatePEM: credentials.certificatePEM, keyPEM: credentials.keyPEM))
    return (client, endpoint)
  }
}
