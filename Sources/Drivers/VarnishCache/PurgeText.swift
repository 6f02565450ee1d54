package import NIOCore

/// An HTTP/1.1 `PURGE` request without a body.
struct PurgeText: LineRequest {
  var method: StaticString = "PURGE "
  var path: String
  var headers: [(name: String, value: String)]

  /// Identifies the purge address: every version of `tercet.vcl` answers it with `answerToQuestion` there,
  /// and few other servers do.
  static let question = PurgeText(method: "GET ", path: "/", headers: [("Host", "tercet")])
  static let answerToQuestion = 403

  /// The caller ensures that the path and values contain no line break. Nothing else is checked, because
  /// Varnish caches addresses that a strict check would reject, such as unescaped UTF-8.
  func write(into bytes: inout ByteBuffer) {
    bytes.writeStaticString(method)
    bytes.writeString(path)
    bytes.writeStaticString(" HTTP/1.1\r\n")
    for (name, value) in headers {
      bytes.writeString(name)
      bytes.writeStaticString(": ")
      bytes.writeString(value)
      bytes.writeStaticString("\r\n")
    }
    bytes.writeStaticString("\r\n")
  }
}

/// Decodes the status of each response to a `PURGE` (RFC 9112, section 4), and skips its headers and body.
///
/// Varnish's synthetic responses have a `Content-Length`. A peer that omits it, or does not speak HTTP, is
/// not a Varnish that accepts purges.
package struct PurgeReplyDecoder: NIOSingleStepByteToMessageDecoder {
  package typealias InboundOut = Int

  package struct Malformed: Error, CustomStringConvertible {
    package var description: String { "it does not answer a PURGE as Varnish does" }
  }

  /// The limit is above any `http_resp_size` in use. It bounds memory if the peer is not Varnish.
  private static let longestHead = 128 << 10

  /// The unread bytes of the previous response's body.
  private var rest = 0

  /// The value in place of a status when Varnish itself did not answer.
  static let notFromVarnish = 0
  private let checksSender: Bool
  /// The beginning of a line to keep, such as a header's name and colon, and the rest of that line in the last response.
  var keptHeader: StaticString?
  private(set) var keptValue: String?

  /// - Parameter checksSender: whether a backend's response counts as `notFromVarnish`.
  package init(checksSender: Bool = false) { self.checksSender = checksSender }

  package mutating func decode(buffer: inout ByteBuffer) throws -> Int? {
    skipBody(&buffer)
    guard rest == 0 else { return nil }
    guard let length = lengthOfHead(buffer.readableBytesView) else {
      guard buffer.readableBytes <= Self.longestHead else { throw Malformed() }
      return nil
    }
    let head = buffer.readSlice(length: length)!.readableBytesView
    guard let status = Self.status(head) else { throw Malformed() }
    // An informational response has no body and precedes the final one.
    guard status >= 200 else { return try decode(buffer: &buffer) }
    if status != 204, status != 304 {
      // For an unparsable request Varnish sends only the status and closes, so the rest counts as the body.
      guard let body = Self.lengthOfBody(head) ?? (status >= 400 ? .max : nil) else { throw Malformed() }
      rest = body
    }
    skipBody(&buffer)
    if let keptHeader { keptValue = Self.value(of: keptHeader, in: head) }
    // Varnish's 400 for a malformed request has no headers.
    return checksSender && status != 400 && !Self.isSynthetic(head) ? Self.notFromVarnish : status
  }

  private static func value(of name: StaticString, in head: ByteBufferView) -> String? {
    head.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }.first { starts($0, with: name) }
      .map { String(decoding: $0.dropFirst(name.utf8CodeUnitCount), as: UTF8.self) }
  }

  /// A piped response has none of Varnish's headers, and a passed one has an `Age`.
  private static func isSynthetic(_ head: ByteBufferView) -> Bool {
    let lines = head.split(separator: UInt8(ascii: "\n"))
    func has(_ name: StaticString) -> Bool { lines.contains { starts($0, with: name) } }
    return (has("x-varnish:") || has("server: varnish")) && !has("age:")
  }

  package mutating func decodeLast(buffer: inout ByteBuffer, seenEOF: Bool) throws -> Int? {
    try decode(buffer: &buffer)
  }

  private mutating func skipBody(_ buffer: inout ByteBuffer) {
    let skipped = min(rest, buffer.readableBytes)
    buffer.moveReaderIndex(forwardBy: skipped)
    rest -= skipped
  }

  /// The length including the final empty line; nil until that has arrived.
  private func lengthOfHead(_ bytes: ByteBufferView) -> Int? {
    var place = bytes.startIndex
    while let feed = bytes[place...].firstIndex(of: UInt8(ascii: "\n")) {
      let end = feed > place && bytes[feed - 1] == UInt8(ascii: "\r") ? feed - 1 : feed
      if end == place, place > bytes.startIndex { return feed + 1 - bytes.startIndex }
      place = feed + 1
    }
    return nil
  }

  /// Parses a status line such as `HTTP/1.1 200 Purged`.
  private static func status(_ head: ByteBufferView) -> Int? {
    let line = head.prefix(13)
    guard line.count == 13, line.starts(with: "HTTP/1.".utf8) else { return nil }
    let digits = line.dropFirst(9).prefix(3)
    guard line[line.startIndex + 8] == UInt8(ascii: " "), digits.allSatisfy(isDigit) else { return nil }
    return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
  }

  private static func lengthOfBody(_ head: ByteBufferView) -> Int? {
    var line = head
    while let feed = line.firstIndex(of: UInt8(ascii: "\n")) {
      line = line[(feed + 1)...]
      guard starts(line, with: "content-length:") else { continue }
      let value = line.prefix { $0 != UInt8(ascii: "\n") }.dropFirst("content-length:".utf8.count)
      let digits = value.filter { $0 != UInt8(ascii: " ") && $0 != UInt8(ascii: "\r") }
      guard (1...9).contains(digits.count), digits.allSatisfy(isDigit) else { return nil }
      return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }
    return nil
  }

  /// The comparison ignores case.
  private static func starts(_ line: ByteBufferView, with name: StaticString) -> Bool {
    guard line.count >= name.utf8CodeUnitCount else { return false }
    return name.withUTF8Buffer { name in
      zip(line, name).allSatisfy { $0 | 0x20 == $1 | 0x20 }
    }
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }
}
