import Eventually

/// Enough of HTTP/2 (RFC 9113) to choose each stream's host, which ordinary clients do not allow.
final class HTTP2Connection {
  private enum Kind: UInt8 {
    case data = 0
    case headers = 1
    case settings = 4
    case goAway = 7
  }

  private let connection: Connection
  private var nextStream: UInt8 = 1

  init(_ address: String, name: String) async throws {
    connection = try await Connection(address, 443, tls: (name, "h2"))
    try await connection.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
    try await send(.settings, flags: 0, stream: 0, [])
  }

  var isEnding: Bool { !connection.isOpen || first(.goAway, stream: 0) != nil }

  /// Returns the stream. `CONNECT` asks for the echo protocol, as it would for a WebSocket.
  func begin(_ method: String = "GET", _ host: String, _ path: String = "/") async throws -> UInt8 {
    defer { nextStream += 2 }
    var fields = [[":method", method], [":scheme", "https"], [":authority", host], [":path", path]]
    if method == "CONNECT" { fields.append([":protocol", "echo"]) }
    var block: [UInt8] = []
    for field in fields {
      block.append(0)
      for text in field { block += [UInt8(text.utf8.count)] + text.utf8 }
    }
    try await send(.headers, flags: method == "CONNECT" ? 4 : 5, stream: nextStream, block)
    return nextStream
  }

  /// The header block, in which HAProxy leaves values and unusual statuses readable.
  func response(to stream: UInt8) async throws -> String { try await receive(.headers, stream: stream) }

  func get(_ host: String) async throws -> String { try await response(to: begin("GET", host)) }

  func exchange(_ text: String, on stream: UInt8) async throws -> String {
    try await send(.data, flags: 0, stream: stream, Array(text.utf8))
    return try await receive(.data, stream: stream)
  }

  private func send(_ kind: Kind, flags: UInt8, stream: UInt8, _ payload: [UInt8]) async throws {
    try await connection.send(
      bytes: [0, 0, UInt8(payload.count), kind.rawValue, flags, 0, 0, 0, stream] + payload)
  }

  private func receive(_ kind: Kind, stream: UInt8) async throws -> String {
    try await eventually("a frame arrives") { !connection.isOpen || first(kind, stream: stream) != nil }
    return String(decoding: (first(kind, stream: stream) ?? []).filter { $0 < 0x80 }, as: UTF8.self)
  }

  private func first(_ kind: Kind, stream: UInt8) -> [UInt8]? {
    var rest = connection.unread
    while rest.count >= 9 {
      let end = 9 + Int(rest[1]) * 256 + Int(rest[2])
      guard end <= rest.count else { break }
      if rest[3] == kind.rawValue, rest[8] == stream { return Array(rest[9..<end]) }
      rest.removeFirst(end)
    }
    return nil
  }
}
