import NIOCore

/// Reads and writes Postgres messages on a channel, for one task at a time. Like all of the relay's actors it runs on
/// the relay's event loop.
actor PostgresSocket {
  private final class Reader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let socket: PostgresSocket

    init(_ socket: PostgresSocket) { self.socket = socket }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = Self.unwrapInboundIn(data)
      socket.assumeIsolated { $0.received(bytes) }
    }

    func channelInactive(context: ChannelHandlerContext) {
      socket.assumeIsolated { $0.close(because: "the connection was closed") }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      let reason = "\(error)"
      socket.assumeIsolated { $0.close(because: reason) }
    }
  }

  static let tlsHandlerName = "tls"
  static let readAllocator = AdaptiveRecvByteBufferAllocator(
    minimum: 2_048, initial: 2_048, maximum: 256 << 10)
  /// JuiceFS's largest message has a block twice.
  private static let longestMessage = 256 << 20

  nonisolated let channel: any Channel
  nonisolated let unownedExecutor: UnownedSerialExecutor
  private var input = ByteBuffer()
  private var waiter: (byteCount: Int, continuation: CheckedContinuation<Void, Never>)?
  private var closeReason: String?

  private init(_ channel: any Channel) {
    self.channel = channel
    unownedExecutor = channel.eventLoop.executor.asUnownedSerialExecutor()
  }

  /// Must be called on the channel's event loop, before the channel is active.
  static func attach(to channel: any Channel) throws -> PostgresSocket {
    let socket = PostgresSocket(channel)
    try channel.pipeline.syncOperations.addHandler(Reader(socket))
    return socket
  }

  /// Whether the socket is open and has no unread input.
  var isQuiet: Bool { closeReason == nil && input.readableBytes == 0 }

  func close(because reason: String) {
    guard closeReason == nil else { return }
    closeReason = reason
    // Closing from the first handler skips the shutdown of TLS, which would wait for the peer.
    if let first = try? channel.pipeline.syncOperations.context(name: Self.tlsHandlerName) {
      first.close(promise: nil)
    } else {
      channel.close(promise: nil)
    }
    waiter.take()?.continuation.resume()
  }

  /// Closes the socket from any thread, which ends a read that waits.
  nonisolated func cancel() {
    channel.eventLoop.execute { self.assumeIsolated { $0.close(because: "cancelled") } }
  }

  /// Sends one of the messages that begin a connection, which have no type.
  func send(frame: ByteBuffer) {
    var bytes = ByteBuffer(integer: Int32(4 + frame.readableBytes))
    bytes.writeImmutableBuffer(frame)
    send(bytes: bytes)
  }

  func send(bytes: ByteBuffer) {
    guard closeReason == nil else { return }
    channel.writeAndFlush(bytes).whenFailure { error in
      self.assumeIsolated { $0.close(because: "\(error)") }
    }
  }

  func send(_ messages: [PostgresMessage]) {
    var bytes = channel.allocator.buffer(capacity: messages.reduce(0) { $0 + 5 + $1.body.readableBytes })
    for message in messages {
      bytes.writeInteger(message.type)
      bytes.writeInteger(Int32(4 + message.body.readableBytes))
      bytes.writeImmutableBuffer(message.body)
    }
    send(bytes: bytes)
  }

  /// - Throws: `RelayError.unavailable` if the connection ends first.
  func read(byteCount: Int) async throws(RelayError) -> ByteBuffer {
    while true {
      if let bytes = input.readSlice(length: byteCount) { return bytes }
      if let closeReason { throw .unavailable(closeReason) }
      await withCheckedContinuation { waiter = (byteCount, $0) }
    }
  }

  /// Reads a length that counts itself, and returns the bytes after it.
  func readFrame() async throws(RelayError) -> ByteBuffer {
    var header = try await read(byteCount: 4)
    guard let length = header.readInteger(as: UInt32.self), (4...Self.longestMessage).contains(Int(length))
    else { throw .unavailable("the peer does not speak Postgres' protocol") }
    return try await read(byteCount: Int(length) - 4)
  }

  func readMessage() async throws(RelayError) -> PostgresMessage {
    var header = try await read(byteCount: 1)
    return PostgresMessage(type: header.readInteger() ?? 0, body: try await readFrame())
  }

  private func received(_ bytes: ByteBuffer) {
    if input.readableBytes == 0 {
      input = bytes
    } else {
      // A long message gets its room once, and the bytes that were read before it are not copied along.
      if input.readerIndex > 0 {
        var fresh = channel.allocator.buffer(
          capacity: max(waiter?.byteCount ?? 0, input.readableBytes + bytes.readableBytes))
        fresh.writeImmutableBuffer(input)
        input = fresh
      }
      input.writeImmutableBuffer(bytes)
    }
    if let needed = waiter?.byteCount, input.readableBytes >= needed { waiter.take()?.continuation.resume() }
  }
}
