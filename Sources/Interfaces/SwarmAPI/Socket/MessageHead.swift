internal import NIOCore
internal import NIOHTTP1

/// The start line and header fields of an HTTP/1 request or response.
///
/// NIO's decoders are not used: the engine can turn a connection into a raw stream without an `Upgrade`, and a
/// decoder cannot give back the bytes that it has read ahead by then.
struct MessageHead: Sendable {
  /// How the end of the body is found (RFC 9112, section 6).
  enum Framing: Equatable {
    case length(Int)
    case chunked
    case untilClose
  }

  static let maximumBytes = 256 << 10

  /// Method, target and version; or version, status and reason.
  private(set) var start: [String]
  var headers = HTTPHeaders()

  init(lines: [String]) throws(APIError) {
    start = (lines.first ?? "").split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
      .map(String.init)
    guard start.count == 3, start[0].hasPrefix("HTTP/1.") || start[2].hasPrefix("HTTP/1.") else {
      throw .malformed("start line")
    }
    for line in lines.dropFirst() {
      let name = line.utf8.prefix { $0 != UInt8(ascii: ":") }
      guard !name.isEmpty, name.count < line.utf8.count, name.allSatisfy({ (33...126).contains($0) }) else {
        throw .malformed("header field")
      }
      let value = line.utf8.dropFirst(name.count + 1).drop { $0 == 32 || $0 == 9 }
      headers.add(name: String(decoding: name, as: UTF8.self), value: String(decoding: value, as: UTF8.self))
    }
  }

  init(status: HTTPResponseStatus) { start = ["HTTP/1.1", String(status.code), status.reasonPhrase] }

  var method: String { start[0] }
  var target: String {
    get { start[1] }
    set { start[1] = newValue }
  }
  var status: Int { Int(start[1]) ?? 0 }

  var keepsAlive: Bool {
    start.contains("HTTP/1.1")
      && !headers[canonicalForm: "connection"].contains { $0.lowercased() == "close" }
  }

  var bytes: ByteBuffer {
    ByteBuffer(
      string: start.joined(separator: " ") + "\r\n" + headers.map { "\($0): \($1)\r\n" }.joined() + "\r\n")
  }

  func requestFraming() throws(APIError) -> Framing { try declaredFraming() ?? .length(0) }

  func responseFraming(to request: MessageHead) throws(APIError) -> Framing {
    if status == 101 { return .untilClose }
    if request.method == "HEAD" || status == 204 || status == 304 { return .length(0) }
    return try declaredFraming() ?? .untilClose
  }

  /// The whole message with a body that was read into memory.
  func message(body: ByteBuffer) -> ByteBuffer {
    var head = self
    head.headers.remove(name: "Transfer-Encoding")
    head.headers.remove(name: "Expect")
    head.headers.replaceOrAdd(name: "Content-Length", value: String(body.readableBytes))
    var message = head.bytes
    message.writeImmutableBuffer(body)
    return message
  }

  private func declaredFraming() throws(APIError) -> Framing? {
    let lengths = headers["content-length"]
    let codings = headers["transfer-encoding"].map { $0.lowercased() }
    if lengths.isEmpty, codings.isEmpty { return nil }
    if lengths.isEmpty, codings == ["chunked"] { return .chunked }
    guard codings.isEmpty, lengths.count == 1, lengths[0].allSatisfy(\.isNumber), let length = Int(lengths[0])
    else { throw .malformed("Content-Length or Transfer-Encoding") }
    return .length(length)
  }
}
