import NIOCore
import NIOHTTP1
import ServerSupport

/// An answer of the door: small, whole, known before it is written.
struct EndpointResponse: Sendable {
  var status: HTTPResponseStatus
  var headers: [(name: String, value: String)] = []
  var body = ""

  static let ok = EndpointResponse(status: .ok)

  /// A sentence for people.
  static func text(
    _ status: HTTPResponseStatus, _ sentence: String, headers: [(name: String, value: String)] = []
  ) -> EndpointResponse {
    EndpointResponse(
      status: status, headers: [("content-type", "text/plain; charset=utf-8")] + headers,
      body: sentence + "\n")
  }

  static func failure(_ error: GatewayError) -> EndpointResponse {
    if case .refused(let reason) = error { return .text(.conflict, reason) }
    // 503 is what makes Plone's purger, and every load balancer, try again; 202 would not. Who is too fast is told so.
    return .text(
      error == .overloaded ? .tooManyRequests : .serviceUnavailable, error.description,
      headers: [("retry-after", "1")])
  }

  static func methodNotAllowed(_ allowed: String) -> EndpointResponse {
    .text(.methodNotAllowed, "this path takes \(allowed)", headers: [("allow", allowed)])
  }

  /// As it goes on the connection (RFC 9112, section 2.1), in one piece: through an encoder's head, body and end it costs
  /// several times as much. No header holds anything that a client has sent.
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
