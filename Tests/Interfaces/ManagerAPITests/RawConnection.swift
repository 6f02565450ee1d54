import Eventually
import Foundation
import NIOCore
import NIOPosix
import Synchronization

/// A connection that sends and receives raw bytes, without an HTTP library.
struct RawConnection: Sendable {
  private let channel: any Channel
  private let received: Received

  /// Guards the received bytes, which the event loop writes and the test reads.
  private final class Received: Sendable {
    let state = Mutex((bytes: [UInt8](), isClosed: false))
  }

  private final class Collector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    let received: Received

    init(_ received: Received) { self.received = received }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = Array(unwrapInboundIn(data).readableBytesView)
      received.state.withLock { $0.bytes += bytes }
    }

    func channelInactive(context: ChannelHandlerContext) {
      received.state.withLock { $0.isClosed = true }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }

  /// - Parameter source: one of the loopback's addresses.
  static func open(_ port: Int, from source: String = "127.0.0.1") async throws -> RawConnection {
    try await open(
      SocketAddress(ipAddress: "127.0.0.1", port: port), from: SocketAddress(ipAddress: source, port: 0))
  }

  static func open(_ address: SocketAddress, from source: SocketAddress? = nil) async throws -> RawConnection
  {
    let received = Received()
    let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
    let channel = try await (source.map(bootstrap.bind(to:)) ?? bootstrap)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(Collector(received))
        }
      }
      .connect(to: address).get()
    return RawConnection(channel: channel, received: received)
  }

  /// Sends and waits for the end of the connection.
  static func exchange(
    _ port: Int, _ text: String, from source: String = "127.0.0.1"
  ) async throws -> String {
    let connection = try await open(port, from: source)
    await connection.send(text)
    return try await connection.untilClosed()
  }

  func send(_ text: String) async { await send(Array(text.utf8)) }

  /// The server may close before everything is sent; the test checks its response.
  func send(_ bytes: [UInt8]) async {
    try? await channel.writeAndFlush(ByteBuffer(bytes: bytes))
  }

  var text: String { received.state.withLock { String(decoding: $0.bytes, as: UTF8.self) } }

  /// - Throws: `NotInTime` after a minute.
  @discardableResult
  func until(_ isEnough: @Sendable (String) -> Bool) async throws -> String {
    try await eventually { isEnough(text) }
    return text
  }

  @discardableResult
  func untilClosed() async throws -> String {
    try await eventually { received.state.withLock { $0.isClosed } }
    return text
  }

  var isClosed: Bool { received.state.withLock { $0.isClosed } }

  func close() { channel.close(promise: nil) }
}
