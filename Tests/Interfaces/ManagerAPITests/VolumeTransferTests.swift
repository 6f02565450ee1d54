import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import FakeManager
import TestTraits
import Testing

@Suite("A volume's data between two nodes", .timeLimit(.minutes(2)), .timed(.clients))
struct VolumeTransferTests {
  private static let greeting = Array("b /srv/my files true".utf8)

  private static func query(_ token: String) -> TransferQuery {
    TransferQuery(token: token, source: "/srv/my files", isLast: true)
  }

  /// Gives a client of node a, with node b's certificate or an operator's.
  private static func connect(
    asNode: Bool = true,
    _ body: @escaping @Sendable (OperatorClient, OperatorClient.Manager) async throws -> Void
  ) async throws {
    let cluster = try TestCluster()
    let manager = FakeManager()
    manager.registerNodes()
    let node = try cluster.authority.issueManager(name: "b", id: 2, addresses: ["127.0.0.1"])
    try await cluster.run(manager) { _, port in
      let client = try cluster.client([("a", port)]) {
        if asNode {
          $0.certificatePEM = node.certificatePEM
          $0.keyPEM = node.keyPEM
        }
      }
      let receiver = OperatorClient.Manager(name: "a", zone: "zone-a", address: "127.0.0.1", port: port)
      try await OperatorClientTests.using(client) { try await body($0, receiver) }
    }
  }

  private static func take(_ count: Int, from read: () async -> [UInt8]?) async -> [UInt8] {
    var bytes: [UInt8] = []
    while bytes.count < count, let more = await read() { bytes += more }
    return bytes
  }

  @Test("the receiver speaks first, and both sides take turns beyond the limit for a request's body")
  func bothDirections() async throws {
    try await Self.connect { client, receiver in
      try await client.transfer(Self.query("expected"), to: receiver) { read, write in
        #expect(await Self.take(Self.greeting.count, from: read) == Self.greeting)
        for round in UInt8(0)..<80 {
          let bytes = [UInt8](repeating: round, count: 65_536)
          await write(bytes)
          let isEchoed = await Self.take(bytes.count, from: read) == bytes
          try #require(isEchoed, "round \(round)")
        }
      }
    }
  }

  @Test("a failure of the receiver reaches the sender")
  func failure() async throws {
    try await Self.connect { client, receiver in
      await #expect(throws: (any Error).self) {
        try await client.transfer(Self.query("refused"), to: receiver) { read, _ in
          while await read() != nil {}
        }
      }
    }
  }

  @Test("an operator cannot send data")
  func notForOperators() async throws {
    try await Self.connect(asNode: false) { client, receiver in
      await #expect(throws: (any Error).self) {
        try await client.transfer(Self.query("expected"), to: receiver) { _, _ in
          Issue.record("the connection was opened")
        }
      }
    }
  }
}
