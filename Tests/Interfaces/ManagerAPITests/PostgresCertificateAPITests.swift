import APIClient
import APIDocuments
import ClusterAuthority
import FakeManager
import OperatorServer
import TestTraits
import Testing

@Suite("A Postgres certificate at the operator API", .timed(.clients))
struct PostgresCertificateAPITests {
  @Test("the API refuses it as a client, for reading too")
  func asClient() async throws {
    let cluster = try TestCluster()
    let credentials = try cluster.authority.issuePostgres(node: "a", addresses: ["127.0.0.1"])
    let manager = FakeManager()
    try await OperatorServerTests.withServer(manager, cluster: cluster, credentials: credentials) {
      client async throws in
      for path in ["/v1/status", "/v1/history", "/v1/watch", "/v1/stacks/shop", "/v1/logs/shop/web"] {
        #expect(try await client.ask(path).status == 403, "\(path)")
      }
      let intent = #"{"requestID": "00112233445566778899aabbccddeeff", "intent": {"drain": {"node": "a"}}}"#
      #expect(try await client.ask("/v1/intents", post: intent).status == 403)
      #expect(manager.origins.isEmpty)
    }
  }

  /// The client checks names as release 4c5eb1a's does, where a matching `iPAddress` is enough.
  @Test("the client refuses it as a manager's, even for the same node at the same address")
  func asServer() async throws {
    let cluster = try TestCluster()
    let credentials = try cluster.authority.issuePostgres(node: "a", addresses: ["127.0.0.1"])
    try await cluster.run(FakeManager(), name: "a") {
      $0.credentials = CredentialStore(credentials)
    } _: { client, _ async throws in
      let error = await #expect(throws: ClientError.self) { try await client.status() }
      #expect(error?.description.contains("TLS failed") == true, "\(String(describing: error))")
    }
  }
}
