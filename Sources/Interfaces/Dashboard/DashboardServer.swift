// Dashboard: the page of `tercet dashboard`, and its server. It only reads, with the operator's credentials.

package import APIClient
import APIDocuments
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix

/// Serves the page on 127.0.0.1. Every path begins with a random token, which other users and web sites do not know.
package struct DashboardServer: Sendable {
  private typealias Connection = NIOAsyncChannel<
    HTTPServerRequestPart, HTTPPart<HTTPResponseHead, ByteBuffer>
  >
  private typealias Response = (status: HTTPResponseStatus, type: String, body: [UInt8])

  private static let headers = [
    (
      "content-security-policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    ("referrer-policy", "no-referrer"), ("x-content-type-options", "nosniff"), ("cache-control", "no-store"),
    ("connection", "close"),
  ]

  private let data: DashboardData
  private let token = (0..<32).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()

  package init(client: OperatorClient) { data = DashboardData(client: client) }

  /// Serves until the task is cancelled.
  ///
  /// - Parameter port: 0 picks a free port.
  package func run(port: Int, onListening: (_ url: String) -> Void) async throws {
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .bind(host: "127.0.0.1", port: port) { channel in
        channel.eventLoop.makeCompletedFuture {
          // Each connection carries one request, and no request takes this long.
          let timeout = channel.eventLoop.scheduleTask(in: .seconds(30)) { channel.close(promise: nil) }
          channel.closeFuture.whenComplete { _ in timeout.cancel() }
          try channel.pipeline.syncOperations.configureHTTPServerPipeline()
          try channel.pipeline.syncOperations.addHandler(BodyEncoder())
          return try Connection(wrappingChannelSynchronously: channel)
        }
      }
    onListening("http://127.0.0.1:\(listener.channel.localAddress?.port ?? port)/\(token)/")
    try await withThrowingDiscardingTaskGroup { group in
      try await listener.executeThenClose { connections in
        // A browser that disconnects is not an error.
        for try await connection in connections { group.addTask { try? await serve(connection) } }
      }
    }
  }

  private func serve(_ connection: Connection) async throws {
    try await connection.executeThenClose { requests, writer in
      var parts = requests.makeAsyncIterator()
      guard case .head(let head)? = try await parts.next() else { return }
      let (status, type, body) = await response(to: head)
      let headers = HTTPHeaders(
        Self.headers + [("content-type", type), ("content-length", String(body.count))])
      try await writer.write(contentsOf: [
        .head(HTTPResponseHead(version: .http1_1, status: status, headers: headers)),
        .body(ByteBuffer(bytes: body)),
        .end(nil),
      ])
      // Closing first could cut the response short.
      while try await parts.next() != nil {}
    }
  }

  private func response(to head: HTTPRequestHead) async -> Response {
    // Any other host name means DNS rebinding by a web site. The port may be that of an SSH tunnel.
    let hosts = head.headers["host"].map { $0.prefix { $0 != ":" } }
    guard hosts == ["127.0.0.1"] || hosts == ["localhost"] else {
      return text(.forbidden, "use the URL that `tercet dashboard` printed")
    }
    guard head.method == .GET else { return text(.methodNotAllowed, "the dashboard is read-only") }
    let prefix = "/\(token)/"
    // Compares the token in constant time.
    guard head.uri.utf8.count >= prefix.utf8.count,
      zip(head.uri.utf8, prefix.utf8).reduce(0, { $0 | ($1.0 ^ $1.1) }) == 0,
      let url = URLComponents(string: head.uri)
    else { return text(.forbidden, "use the URL that `tercet dashboard` printed") }
    do {
      switch url.path.dropFirst(prefix.count) {
      case "": return (.ok, "text/html; charset=utf-8", PackageResources.index_html)
      case "dashboard.css": return (.ok, "text/css; charset=utf-8", PackageResources.dashboard_css)
      case "dashboard.js": return (.ok, "text/javascript; charset=utf-8", PackageResources.dashboard_js)
      case "cluster": return json(try await data.cluster())
      case "measurements": return json(await data.measurements())
      case "logs":
        return json(await data.logs(of: url.queryItems?.first { $0.name == "service" }?.value ?? ""))
      default: return text(.notFound, "there is nothing at this path")
      }
    } catch {
      return text(.badGateway, "\(error)")
    }
  }

  private func text(_ status: HTTPResponseStatus, _ text: String) -> Response {
    (status, "text/plain; charset=utf-8", Array((text + "\n").utf8))
  }

  private func json(_ document: some Encodable) -> Response {
    (.ok, "application/json", Array(JSON.text(document).utf8))
  }
}

/// NIO's own response part cannot be sent between tasks.
private final class BodyEncoder: ChannelOutboundHandler {
  typealias OutboundIn = HTTPPart<HTTPResponseHead, ByteBuffer>
  typealias OutboundOut = HTTPServerResponsePart

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    let part: OutboundOut =
      switch unwrapOutboundIn(data) {
      case .head(let head): .head(head)
      case .body(let buffer): .body(.byteBuffer(buffer))
      case .end(let trailers): .end(trailers)
      }
    context.write(wrapOutboundOut(part), promise: promise)
  }
}
