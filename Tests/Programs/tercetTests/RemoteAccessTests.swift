import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import FakeManager
import Foundation
import Manager
import NIOCore
import NIOPosix
import OperatorServer
import TestTraits
import Testing

@Suite("Gateways and invitations", .timed(.clients))
struct RemoteAccessTests {
  /// Leads every node to one local port.
  private actor Relay: Gateways {
    private let path = "/tmp/tercet-relay-\(UUID())"
    private var listener: (any Channel)?
    private(set) var uses = 0
    private var isNeeded = false

    func listen(for port: Int) async throws {
      listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .childChannelInitializer { near in
          ClientBootstrap(group: near.eventLoop).channelInitializer { $0.pipeline.addHandler(Copy(to: near)) }
            .connect(host: "127.0.0.1", port: port).flatMap { near.pipeline.addHandler(Copy(to: $0)) }
        }.bind(unixDomainSocketPath: path).get()
    }

    deinit { listener?.close(promise: nil) }

    func candidates(for node: NodeEndpoint) -> [String] { ["relay"] }
    func areNeeded(for node: NodeEndpoint) -> Bool { isNeeded }
    func record(areNeeded: Bool, for node: NodeEndpoint) { isNeeded = areNeeded }

    func socket(to node: NodeEndpoint, through gateway: String) -> String {
      uses += 1
      return path
    }
  }

  private final class Copy: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    private let other: any Channel

    init(to other: any Channel) { self.other = other }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      other.writeAndFlush(unwrapInboundIn(data), promise: nil)
    }
    func channelInactive(context: ChannelHandlerContext) { other.close(promise: nil) }
  }

  @Test("a gateway serves only unreachable nodes, and cannot pass one node off as another")
  func gateway() async throws {
    let cluster = try TestCluster()
    let relay = Relay()
    try await cluster.run(FakeManager()) { (_: OperatorClient, port: Int) in
      try await relay.listen(for: port)
      func client(_ name: String, at address: String) throws -> OperatorClient {
        try cluster.client([(name, port)]) {
          $0.managers[0].address = address
          $0.connectTimeouts = [.seconds(5), .seconds(5)]
          $0.gateways = relay
        }
      }
      _ = try await client("a", at: "127.0.0.1").status()
      #expect(await relay.uses == 0)
      // The server does not listen there.
      let status = try await client("a", at: "127.0.0.2").status()
      #expect(status.answeredBy == "a")
      let error = await #expect(throws: ClientError.self) { try await client("b", at: "127.0.0.2").status() }
      #expect(error?.description.contains("certificate is not that of b") == true)
    }
  }

  @Test("an invitation admits one admin, unless it is old, open to others, or would promote an operator")
  func invitation() async throws {
    let cluster = try TestCluster()
    let manager = FakeManager()
    let directory = "/tmp/tercet-invitation-\(UUID())"
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    manager.decide(.access(.storeAuthority(key: SecretContent(Array(cluster.authority.keyPEM.utf8)))))
    manager.decide(.access(.grant(operator: "ci", Grant(.viewer), key: nil)))
    for name in ["ben", "ci", "old", "open"] {
      try Invitation(secret: name, in: directory).write(admin: name)
    }
    let files = directory + "/invitation-"
    try FileManager.default.setAttributes(
      [.modificationDate: Date() - 601], ofItemAtPath: files + fingerprint(of: "old"))
    chmod(files + fingerprint(of: "open"), 0o666)
    let answers = try await cluster.run(manager) {
      $0.accessFile = directory + "/access"
    } _: { client, _ in
      var answers: [String] = []
      for secret in ["ben", "ben", "ci", "old", "open", "none"] {
        do {
          answers.append(
            try await client.join(JoinRequest(secret: secret, key: KeyPair().publicKeyPEM, node: nil)).name)
        } catch {
          answers.append("\(error)")
        }
      }
      return answers
    }
    for (answer, text) in zip(
      answers, ["ben", "used already", "is viewer", "expired", "not known", "not known"])
    {
      #expect(answer.contains(text))
    }
    let operators = await manager.view().state.access.operators
    #expect(
      operators["ben"]?.grant == .admin && operators["ci"]?.grant == Grant(.viewer) && operators.count == 2)
  }
}
