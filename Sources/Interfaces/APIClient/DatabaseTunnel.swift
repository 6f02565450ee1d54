public import APIDocuments
import APITransport
import AsyncAlgorithms
import AsyncHTTPClient
import NIOCore
import NIOPosix
import Synchronization

/// Carries the connections to a Unix socket through a node's operator API, to its server of one database.
public final class DatabaseTunnel: Sendable {
  private typealias Connection = NIOAsyncChannel<ByteBuffer, Never>

  private let client: OperatorClient
  private let node: NodeEndpoint
  private let path: String
  private let connections = Atomic(0)

  public var isInUse: Bool { connections.load(ordering: .relaxed) > 0 }

  /// - Throws: `NodeFailure`.
  public init(to database: String, at node: NodeEndpoint, client: OperatorClient) async throws {
    let path = "/v1/databases/\(OperatorClient.escaped(database))/connection"
    let _: [String: String] = try await client.document(path, nil, at: node, within: .seconds(10))
    self.client = client
    self.node = node
    self.path = path
  }

  /// Takes connections while `body` runs. The caller keeps other users out of the socket's directory.
  public func listen<Value>(at socket: String, during body: () async throws -> Value) async throws -> Value {
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { [self] channel in
        channel.eventLoop.makeCompletedFuture {
          let connection = try Connection(wrappingChannelSynchronously: channel)
          _ = Task { await self.serve(connection) }
        }
      }.bind(unixDomainSocketPath: socket).get()
    defer { listener.close(promise: nil) }
    return try await body()
  }

  private func serve(_ connection: Connection) async {
    connections.wrappingAdd(1, ordering: .relaxed)
    defer { connections.wrappingSubtract(1, ordering: .relaxed) }
    // Postgres' client reports a connection that breaks.
    try? await connection.executeThenClose { input in try await relay(input, connection.channel) }
  }

  private func relay(_ input: NIOAsyncChannelInboundStream<ByteBuffer>, _ output: any Channel) async throws {
    let frames = AsyncChannel<ByteBuffer>()
    defer { frames.finish() }
    async let _: Void = Self.forward(input, to: frames)
    let answers: HTTPClientResponse.Body
    do {
      answers = try await client.send(path, .stream(frames, length: .unknown), at: node, within: .seconds(10))
    } catch {
      return try await output.writeAndFlush(DatabaseStream.refusal("node \(node.name): \(error)"))
    }
    for try await bytes in answers { try await output.writeAndFlush(bytes) }
  }

  private static func forward(
    _ input: NIOAsyncChannelInboundStream<ByteBuffer>, to frames: AsyncChannel<ByteBuffer>
  )
    async throws
  {
    defer { frames.finish() }
    for try await part in input.withBeats(every: .seconds(5)) {
      switch part {
      case .element(let bytes): await frames.send(DatabaseStream.frames(of: bytes))
      case .beat: await frames.send(DatabaseStream.keepAlive)
      case .end: return
      }
    }
  }
}
