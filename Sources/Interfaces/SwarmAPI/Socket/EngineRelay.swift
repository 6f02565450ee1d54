internal import NIOCore
internal import NIOHTTP1

/// Passes one request to the engine. Each request has its own engine connection, so a client's connection
/// survives a restart of the engine.
struct EngineRelay: Sendable {
  private static let maximumFetchedBytes = 16 << 20

  private let request: MessageHead
  private let client: Connection
  private let engine: Connection

  /// - Throws: `APIError`. With that as its declared error type, Swift 6.3 crashes in an optimised build.
  init(_ request: MessageHead, from client: Connection, engineSocket: String) async throws {
    self.request = request
    self.client = client
    do { engine = try await client.connectDependent(to: engineSocket) } catch {
      throw APIError(
        .badGateway, "the Docker engine at \(engineSocket) does not answer: check `systemctl status docker`")
    }
  }

  /// Sends a request whose body was read already, and returns the whole response.
  func fetch(body: ByteBuffer) async throws -> (head: MessageHead, body: ByteBuffer) {
    defer { engine.close() }
    try await engine.write(request.message(body: body))
    let head = try await finalResponse()
    let answer = try await engine.readBody(head.responseFraming(to: request), limit: Self.maximumFetchedBytes)
    return (head, answer)
  }

  /// Streams both bodies at the same time: the engine may respond before it has read the request.
  ///
  /// - Returns: whether the client's connection can carry another request.
  func stream(_ framing: MessageHead.Framing) async -> Bool {
    defer { engine.close() }
    let upload = Task {
      do {
        try await engine.write(request.bytes)
        try await client.copyBody(framing, to: engine)
        return true
      } catch {
        // The engine must not wait for the rest. Its response may still tell why it stopped reading.
        engine.close(.output)
        return false
      }
    }
    do {
      let response = try await finalResponse()
      let framing = try response.responseFraming(to: request)
      if framing == .untilClose {
        try await tunnel(response, after: upload)
        return false
      }
      try await client.write(response.bytes)
      try await engine.copyBody(framing, to: client)
      engine.close()
      return response.keepsAlive ? await upload.value : false
    } catch {
      // Part of a response may be out, so closing is the only way to tell the client.
      return false
    }
  }

  /// Relays a stream of lines, for a request without a body.
  ///
  /// - Parameters:
  ///   - first: lines to send before the engine's.
  ///   - others: writes more lines to the client, until it is cancelled.
  func streamLines(
    first: [ByteBuffer], others: @escaping @Sendable (MessageHead.Framing) async throws -> Void
  )
    async throws
  {
    defer { engine.close() }
    try await engine.write(request.message(body: ByteBuffer()))
    let response = try await finalResponse()
    let framing = try response.responseFraming(to: request)
    try await client.write(response.bytes)
    guard response.status == 200, framing == .chunked || framing == .untilClose else {
      return try await engine.copyBody(framing, to: client)
    }
    for line in first { try await client.write(line, as: framing) }
    let writing = Task { try await others(framing) }
    defer { writing.cancel() }
    try await engine.copyLines(framing, to: client)
    writing.cancel()
    _ = await writing.result
    if framing == .chunked { try await client.writeChunk(ByteBuffer()) }
  }

  /// A hijacked connection (attach, exec, BuildKit): raw bytes both ways. The end of the client's input is passed
  /// on while output continues.
  private func tunnel(_ response: MessageHead, after upload: Task<Bool, Never>) async throws {
    try await client.releaseDependent()
    try await client.write(response.bytes)
    async let input: Void = {
      defer { engine.close() }
      // If the engine stops reading, its remaining output must still be relayed.
      if await upload.value { try? await client.copyBody(.untilClose, to: engine) }
      engine.close(.output)
      try await client.waitUntilClosed()
    }()
    // A failure means that one side has closed, which is how a tunnel ends.
    try? await engine.copyBody(.untilClose, to: client)
    client.close()
    engine.close()
    try await input
  }

  /// Relays interim responses such as `100 Continue`.
  private func finalResponse() async throws -> MessageHead {
    while true {
      let head = try await engine.readHead()
      if head.status >= 200 || head.status == 101 { return head }
      try await client.write(head.bytes)
    }
  }
}
