import Cluster
import NIOCore
import NIOHTTP1
import NIOPosix

/// A server that tells its name, answers `/slow` once it is let go, and has no other page.
struct Web {
  private let channel: any Channel
  let server: Balancing.Server
  private let release: EventLoopPromise<Void>

  static func start(_ name: String, port: Int = 0) async throws -> Web {
    let release = MultiThreadedEventLoopGroup.singleton.next().makePromise(of: Void.self)
    let bound = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.configureHTTPServerPipeline()
          try channel.pipeline.syncOperations.addHandler(Handler(name: name, release: release.futureResult))
        }
      }
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .bind(host: "127.0.0.1", port: port)
    // An unfulfilled promise would crash the tests.
    bound.cascadeFailure(to: release)
    let channel = try await bound.get()
    let port = channel.localAddress?.port ?? 0
    return Web(
      channel: channel, server: Balancing.Server(name: name, address: "127.0.0.1", port: port),
      release: release)
  }

  func letGo() { release.succeed() }

  func stop() async {
    letGo()
    try? await channel.close()
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let name: String
    private let release: EventLoopFuture<Void>
    private var uri = ""

    init(name: String, release: EventLoopFuture<Void>) {
      self.name = name
      self.release = release
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      switch unwrapInboundIn(data) {
      case .head(let head): uri = head.uri
      case .body: break
      case .end where uri == "/slow":
        release.hop(to: context.eventLoop).assumeIsolated().whenSuccess { self.answer(context) }
      case .end: answer(context)
      }
    }

    private func answer(_ context: ChannelHandlerContext) {
      let head = HTTPResponseHead(
        version: .http1_1, status: ["/", "/slow"].contains(uri) ? .ok : .notFound,
        headers: ["Server": name, "Content-Length": "0"])
      context.write(wrapOutboundOut(.head(head)), promise: nil)
      context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }
  }
}

/// A visitor's requests, all on one connection.
enum Visitor {
  static func visit<Result>(
    port: Int, _ body: (inout Visit) async throws -> Result
  ) async throws -> Result {
    let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connect(host: "127.0.0.1", port: port) { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHTTPClientHandlers()
          try channel.pipeline.syncOperations.addHandler(
            NIOHTTPClientResponseAggregator(maxContentLength: 1 << 20))
          return try NIOAsyncChannel<NIOHTTPClientResponseFull, HTTPClientRequestPart>(
            wrappingChannelSynchronously: channel)
        }
      }
    return try await channel.executeThenClose { responses, requests in
      var visit = Visit(responses: responses.makeAsyncIterator(), requests: requests)
      return try await body(&visit)
    }
  }

  struct Visit {
    fileprivate var responses: NIOAsyncChannelInboundStream<NIOHTTPClientResponseFull>.AsyncIterator
    fileprivate var requests: NIOAsyncChannelOutboundWriter<HTTPClientRequestPart>

    /// The status, and the server that answered.
    mutating func get(_ path: String) async throws -> (status: UInt, server: String) {
      try await requests.write(
        .head(HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: ["Host": "example.org"])))
      try await requests.write(.end(nil))
      guard let response = try await responses.next() else { throw ChannelError.eof }
      return (response.head.status.code, response.head.headers["Server"].first ?? "")
    }
  }
}
