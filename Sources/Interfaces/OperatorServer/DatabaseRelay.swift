import APITransport
import Glibc
import Hummingbird
import HummingbirdCore
import NIOCore
import NIOPosix
import NIOSSL
import ServiceLifecycle
import Synchronization

/// Joins an operator's `DatabaseStream` to a TCP connection with a server on this node. Each side is read no faster
/// than the other takes the bytes.
final class DatabaseRelay: Sendable {
  private typealias Server = NIOAsyncChannel<ByteBuffer, Never>

  private let client: any Channel
  private let address: SocketAddress
  /// Guards the login's state, which both directions change.
  private let gate = Mutex(PasswordGate())

  /// The time that the client has to read the server's last message.
  private static let linger = TimeAmount.seconds(2)

  init(from client: any Channel, to address: SocketAddress) {
    self.client = client
    self.address = address
  }

  /// Returns when either side has ended. The client's connection takes no further request.
  func run(_ request: RequestBody, _ response: inout any ResponseBodyWriter) async throws {
    defer { closeClient(in: Self.linger) }
    try await replaceIdleTimeout()
    let server: Server
    do {
      server = try await ClientBootstrap(group: client.eventLoop).connect(to: address) { channel in
        channel.eventLoop.makeCompletedFuture { try Server(wrappingChannelSynchronously: channel) }
      }
    } catch {
      let reason = "the node cannot connect to its server: \(ConnectionTrouble.words(for: error))"
      return try await response.write(DatabaseStream.refusal(reason))
    }
    let channel = server.channel
    client.closeFuture.whenComplete { _ in channel.close(promise: nil) }
    do {
      try await withGracefulShutdownHandler {
        try await relay(request, &response, server)
      } onGracefulShutdown: { [self] in
        closeClient(in: .zero)
      }
    } catch let refusal as PasswordGate.Refusal {
      try await response.write(DatabaseStream.refusal(refusal.reason))
    } catch is IOError {
      // A server that ends a session with unread input resets it. The client still gets its last message.
    }
  }

  private func relay(_ request: RequestBody, _ response: inout any ResponseBodyWriter, _ server: Server)
    async throws
  {
    let sending = Task { try await forward(request, to: server.channel) }
    var failure: (any Error)?
    do {
      try await server.executeThenClose { answers in
        for try await bytes in answers {
          let passed = try gate.withLock { try $0.pass(fromServer: bytes) }
          if passed.readableBytes > 0 { try await response.write(passed) }
        }
      }
    } catch {
      failure = error
    }
    // Hummingbird reads the rest of the request afterwards, and two readers at once are fatal.
    sending.cancel()
    if case .failure(let refusal as PasswordGate.Refusal) = await sending.result { throw refusal }
    if let failure { throw failure }
  }

  private func forward(_ request: RequestBody, to server: any Channel) async throws {
    defer { server.close(promise: nil) }
    var frames = ByteBuffer()
    for try await chunk in request {
      frames.writeImmutableBuffer(chunk)
      let bytes = DatabaseStream.content(reading: &frames)
      let passed = try gate.withLock { try $0.pass(fromClient: bytes) }
      if passed.readableBytes > 0 { try await server.writeAndFlush(passed) }
    }
  }

  /// The HTTP server would end a request that sends nothing, as while Postgres waits for a lock. Keep-alives end the
  /// session of a lost machine, which may hold locks itself.
  private func replaceIdleTimeout() async throws {
    try await client.eventLoop.submit { [client] in
      let pipeline = client.pipeline.syncOperations
      pipeline.removeHandler(
        context: try pipeline.context(handlerType: HTTPConnectionStateHandler.self), promise: nil)
      try client.syncOptions?.setOption(.socketOption(.so_keepalive), value: 1)
      for (name, value) in [(TCP_NODELAY, CInt(1)), (TCP_KEEPIDLE, 10), (TCP_KEEPINTVL, 5), (TCP_KEEPCNT, 4)]
      {
        try client.syncOptions?.setOption(.tcpOption(.init(rawValue: name)), value: .init(value))
      }
    }.get()
  }

  private func closeClient(in time: TimeAmount) {
    _ = client.eventLoop.scheduleTask(in: time) { [client] in
      // Closes below the TLS handler, which would wait for the client's close_notify.
      try client.pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self).close(promise: nil)
    }
  }
}
