internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// A connection to a client or to the engine, read as HTTP messages or as raw bytes. The actor guards the bytes
/// that were read ahead. Closing the connection ends a pending read or write.
actor Connection {
  private let channel: any Channel
  private let handler: NIOLoopBound<PullHandler>
  private var buffer = ByteBuffer()

  /// Must be called on the channel's event loop, before the channel is active.
  init(_ channel: any Channel) throws {
    let handler = PullHandler()
    try channel.syncOptions?.setOption(.autoRead, value: false)
    try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
    try channel.pipeline.syncOperations.addHandler(handler)
    self.channel = channel
    self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
  }

  /// Opens a connection that is closed when this one closes: a client that leaves ends its idle event stream.
  func connectDependent(to path: String) async throws -> Connection {
    try await ClientBootstrap(group: channel.eventLoop).connect(unixDomainSocketPath: path) {
      [channel, handler] other in
      other.eventLoop.makeCompletedFuture {
        guard channel.isActive else { throw ChannelError.ioOnClosedChannel }
        handler.value.dependent = other
        return try Connection(other)
      }
    }
  }

  /// Keeps the dependent connection open, so that it still gets the last bytes that this one has received.
  func releaseDependent() async throws {
    try await channel.eventLoop.submit { [handler] in handler.value.dependent = nil }.get()
  }

  nonisolated func close(_ mode: CloseMode = .all) { channel.close(mode: mode, promise: nil) }

  func waitUntilClosed() async throws { try await channel.closeFuture.get() }

  /// Returns when the kernel has taken the bytes.
  func write(_ bytes: ByteBuffer) async throws { try await channel.writeAndFlush(bytes).get() }

  /// One chunk of a chunked body. An empty one ends the body.
  func writeChunk(_ bytes: ByteBuffer) async throws {
    var chunk = ByteBuffer(string: String(bytes.readableBytes, radix: 16) + "\r\n")
    chunk.writeImmutableBuffer(bytes)
    chunk.writeString("\r\n")
    try await write(chunk)
  }

  /// A part of a body that has no declared length.
  func write(_ bytes: ByteBuffer, as framing: MessageHead.Framing) async throws {
    if framing == .chunked { try await writeChunk(bytes) } else { try await write(bytes) }
  }

  func peer() async -> Peer {
    guard let socket = channel as? any SocketOptionProvider else { return .other }
    let credentials: EventLoopFuture<Peer.Credentials> = socket.unsafeGetSocketOption(
      level: NIOBSDSocket.OptionLevel.socket, name: NIOBSDSocket.Option(rawValue: SO_PEERCRED))
    guard let found = try? await credentials.get() else { return .other }
    return Peer(found)
  }

  func readHead() async throws -> MessageHead { try MessageHead(lines: try await readLines()) }

  func readBody(_ framing: MessageHead.Framing, limit: Int) async throws -> ByteBuffer {
    var body = ByteBuffer()
    try await read(framing) { bytes in
      body.writeImmutableBuffer(bytes)
      guard body.readableBytes <= limit else {
        throw APIError(.payloadTooLarge, "the body is larger than \(limit) bytes")
      }
    }
    return body
  }

  /// Passes a body on as it arrives. Trailers are dropped; the Docker API has none.
  func copyBody(_ framing: MessageHead.Framing, to other: Connection) async throws {
    guard framing == .chunked else { return try await read(framing) { try await other.write($0) } }
    try await read(framing) { try await other.writeChunk($0) }
    try await other.writeChunk(ByteBuffer())
  }

  /// Passes a body on in whole lines, so that others may be written between them. It does not end the body.
  func copyLines(_ framing: MessageHead.Framing, to other: Connection) async throws {
    var pending = ByteBuffer()
    try await read(framing) { bytes in
      pending.writeImmutableBuffer(bytes)
      guard let end = pending.readableBytesView.lastIndex(of: UInt8(ascii: "\n")),
        let lines = pending.readSlice(length: end + 1 - pending.readerIndex)
      else { return }
      pending.discardReadBytes()
      try await other.write(lines, as: framing)
    }
  }

  private func read(_ framing: MessageHead.Framing, into take: (ByteBuffer) async throws -> Void) async throws
  {
    switch framing {
    case .untilClose:
      while let bytes = try await read(upTo: .max) { try await take(bytes) }
    case .length(var remaining):
      while remaining > 0 {
        guard let bytes = try await read(upTo: remaining) else { throw ChannelError.eof }
        remaining -= bytes.readableBytes
        try await take(bytes)
      }
    case .chunked:
      while case let size = try await readChunkSize(), size > 0 {
        try await read(.length(size), into: take)
        guard try await readLine().isEmpty else { throw APIError.malformed("chunk") }
      }
      _ = try await readLines()
    }
  }

  private func readChunkSize() async throws -> Int {
    let digits = try await readLine().prefix { $0 != ";" }
    guard digits.allSatisfy(\.isHexDigit), let size = Int(digits, radix: 16) else {
      throw APIError.malformed("chunk size")
    }
    return size
  }

  /// The lines before the next empty one.
  private func readLines() async throws -> [String] {
    var lines: [String] = []
    var remaining = MessageHead.maximumBytes
    while case let line = try await readLine(limit: remaining), !line.isEmpty {
      remaining -= line.utf8.count + 2
      lines.append(line)
    }
    return lines
  }

  private func readLine(limit: Int = MessageHead.maximumBytes) async throws -> String {
    let carriageReturn = UInt8(ascii: "\r")
    let lineFeed = UInt8(ascii: "\n")
    var line: [UInt8] = []
    while line.last != lineFeed {
      guard try await fill() else { throw ChannelError.eof }
      let view = buffer.readableBytesView
      let end = view.firstIndex(of: lineFeed).map { $0 + 1 } ?? view.endIndex
      line += view[..<end]
      buffer.moveReaderIndex(to: end)
      guard line.count <= limit else {
        throw APIError(
          .requestHeaderFieldsTooLarge, "the header is larger than \(MessageHead.maximumBytes) bytes")
      }
    }
    line.removeLast()
    if line.last == carriageReturn { line.removeLast() }
    guard !line.contains(carriageReturn) else { throw APIError.malformed("line ending") }
    return String(decoding: line, as: UTF8.self)
  }

  private func read(upTo count: Int) async throws -> ByteBuffer? {
    try await fill() ? buffer.readSlice(length: min(count, buffer.readableBytes)) : nil
  }

  /// Waits until there is at least one byte; false at the end of the input.
  private func fill() async throws -> Bool {
    while buffer.readableBytes == 0 {
      let next = channel.eventLoop.flatSubmit { [channel, handler] in handler.value.next(from: channel) }
      guard let bytes = try await next.get() else { return false }
      buffer = bytes
    }
    return true
  }
}
