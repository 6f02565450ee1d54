import APIClient
import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import NIOCore
import NIOPosix
import OperatorServer
import TestTraits
import Testing

@Suite("Connections to Postgres through the operator API", .timeLimit(.minutes(2)), .timed(.clients))
struct DatabaseTunnelTests {
  private static let startup: [UInt8] = [0, 0, 0, 9, 0, 3, 0, 0, 0]
  private static let challenge = "R\0\0\0\u{8}\0\0\0\n"
  private static let query = Array("query".utf8)

  /// Answers the first message with its greeting, and returns all later bytes.
  private final class Server: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var greeting: String?

    init(_ greeting: String) { self.greeting = greeting }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      context.writeAndFlush(greeting.map { NIOAny(ByteBuffer(string: $0)) } ?? data, promise: nil)
      greeting = nil
    }
  }

  /// - Parameter body: gets the socket of a tunnel to `plone`. Its connections stay open for the server's shutdown.
  private static func withTunnel(
    _ manager: FakeManager = .withDatabase(), greeting: String = challenge,
    _ body: @escaping @Sendable (SocketAddress) async throws -> Void
  ) async throws {
    let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(Server(greeting))
        }
      }.bind(host: "127.0.0.1", port: 0).get()
    defer { server.close(promise: nil) }
    manager.setDatabasePort(server.localAddress?.port)
    let cluster = try TestCluster()
    let path = "/tmp/tunnel-\(UUID().uuidString)"
    defer { unlink(path) }
    try await RunningServer.run { onListening in
      try cluster.server(manager, name: "a", { $0.idleTimeout = .seconds(2) }, onListening: onListening)
    } _: { port, _ async throws in
      let client = try cluster.client([("a", port)])
      let tunnel = try await DatabaseTunnel(to: "plone", at: client.managers[0], client: client)
      try await tunnel.listen(at: path) { try await body(try SocketAddress(unixDomainSocketPath: path)) }
    }
  }

  private static func logIn(_ socket: SocketAddress) async throws -> RawConnection {
    let connection = try await RawConnection.open(socket)
    for byte in startup { await connection.send([byte]) }
    try await connection.until { $0.hasSuffix(challenge) }
    return connection
  }

  private static func answer(to bytes: [UInt8], at socket: SocketAddress) async throws -> String {
    let connection = try await RawConnection.open(socket)
    await connection.send(bytes)
    return try await connection.untilClosed()
  }

  @Test("a dozen sessions outlast the API's idle timeout, and do not hold up the manager's shutdown")
  func sessions() async throws {
    try await Self.withTunnel(greeting: "v\0\0\0\u{4}" + Self.challenge) { socket in
      var connections: [RawConnection] = []
      for _ in 0..<12 { connections.append(try await Self.logIn(socket)) }
      try await Task.sleep(for: .seconds(6))
      for (number, connection) in connections.enumerated() {
        let text = String(repeating: "\(number) ", count: 100_000)
        await connection.send(text)
        try await connection.until { $0.hasSuffix(Self.challenge + text) }
      }
    }
  }

  @Test("a server that asks for no password is not reached")
  func trust() async throws {
    try await Self.withTunnel(greeting: "R\0\0\0\u{8}\0\0\0\0") { socket in
      let answer = try await Self.answer(to: Self.startup, at: socket)
      #expect(answer.hasPrefix("E") && answer.contains("did not ask for a password"))
    }
  }

  @Test("a query before the login, a request for TLS and another protocol are refused")
  func otherBeginnings() async throws {
    try await Self.withTunnel { socket in
      let tls: [UInt8] = [0, 0, 0, 8, 4, 210, 22, 47]
      for bytes in [Self.startup + Self.query, tls, Array("GET / HTTP/1.0\r\n".utf8)] {
        let answer = try await Self.answer(to: bytes, at: socket)
        #expect(answer.hasPrefix("E") && answer.contains("must begin with"))
      }
    }
  }

  @Test("a node without a part in the database says so")
  func witness() async throws {
    try await Self.withTunnel(.withDatabase(node: "c")) { socket in
      let answer = try await Self.answer(to: Self.startup, at: socket)
      #expect(answer.contains("runs no server of database plone"))
    }
  }

  @Test(
    "the stack's deployer loses its session with its role, and gets no new one",
    arguments: [Grant(.viewer), Grant(.deployer, stacks: ["blog"])])
  func roles(later: Grant) async throws {
    let manager = FakeManager.withDatabase()
    manager.decide(.access(.grant(operator: "ana", Grant(.deployer, stacks: ["data"]), key: nil)))
    try await Self.withTunnel(manager) { socket in
      let connection = try await Self.logIn(socket)
      manager.decide(.access(.grant(operator: "ana", later, key: nil)))
      try await connection.untilClosed()
      let answer = try await Self.answer(to: Self.startup, at: socket)
      #expect(answer.hasPrefix("E") && answer.contains("ana is"), "\(answer)")
    }
  }
}
