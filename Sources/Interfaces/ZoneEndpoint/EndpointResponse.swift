import Cluster
import Manager
import NIOCore
import NIOHTTP1
import ServerSupport

/// A response of the zone endpoint. It is small and is built completely before it is written.
struct EndpointResponse: Sendable {
  var status: HTTPResponseStatus
  var headers: [(name: String, value: String)] = []
  var body = ""

  static let ok = EndpointResponse(status: .ok)

  /// A plain-text message.
  static func text(
    _ status: HTTPResponseStatus, _ sentence: String, headers: [(name: String, value: String)] = []
  ) -> EndpointResponse {
    EndpointResponse(
      status: status, headers: [("content-type", "text/plain; charset=utf-8")] + headers,
      body: FailureText(sentence).summary + "\n")
  }

  static func failure(_ error: GatewayError) -> EndpointResponse {
    if case .refused(let reason) = error { return .text(.conflict, reason) }
    // 503 makes Plone's purger and load balancers retry; 202 would not. Overload gets 429.
    return .text(
      error == .overloaded ? .tooManyRequests : .serviceUnavailable, error.description,
      headers: [("retry-after", "1")])
  }

  static func methodNotAllowed(_ allowed: String) -> EndpointResponse {
    .text(.methodNotAllowed, "this path takes \(allowed)", headers: [("allow", allowed)])
  }

  /// The response's wire form (RFC 9112, section 2.1) in one buffer: sending head, body and end through an
  /// encoder costs several times as much. No header contains client input.
  ///
  /// - Parameter version: the request's.
  func encoded(keepAlive: Bool, version: HTTPVersion, withBody: Bool) -> ByteBuffer {
    let connection = !keepAlive ? "close" : version == .http1_0 ? "keep-alive" : nil
    if status.code == 200, headers.isEmpty, body.isEmpty, connection == nil { return Self.usual }
    var text = "HTTP/1.1 \(status.code) \(status.reasonPhrase)\r\n"
    for (name, value) in headers { text += "\(name): \(value)\r\n" }
    text += "content-length: \(body.utf8.count)\r\n"
    if let connection { text += "connection: \(connection)\r\n" }
    return ByteBuffer(string: text + "\r\n" + (withBody ? body : ""))
  }

  /// The answer to nearly every purge.
  private static let usual = ByteBuffer(string: "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")
}
