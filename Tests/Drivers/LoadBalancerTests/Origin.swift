import Cluster
import Foundation
import NIOCore
import NIOPosix
import Synchronization

/// A task that speaks HTTP and an echo protocol. It stops listening when released.
///
/// A response repeats the request's headers with the prefix `seen-`. `/slow` waits for `release()`, `/crash` closes the
/// connection, `/large` has 64 KiB of headers, `/502` has that status, and `/upgrade` switches to the echo protocol.
/// `/events`, `/chunks` and `/download` send no end of their body. `/flaky` is slow and a 500 the first time.
/// Other input is echoed after the name, and the end of the input is answered with `bye`.
final class Origin: Sendable {
  let server: Balancing.Server
  private let channel: any Channel
  private let shared: Shared

  init(_ name: String, at address: SocketAddress, greeting: String = "") async throws {
    let shared = Shared()
    self.shared = shared
    channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(
            Handler(name: name, greeting: greeting, shared: shared))
        }
      }
      .bind(to: address).get()
    server = Balancing.Server(
      name: name, address: address.ipAddress ?? "", port: channel.localAddress?.port ?? 0)
  }

  convenience init(_ name: String, host: String = "127.0.0.1", port: Int = 0, greeting: String = "")
    async throws
  {
    try await self.init(name, at: SocketAddress(ipAddress: host, port: port), greeting: greeting)
  }

  deinit {
    release()
    channel.close(promise: nil)
  }

  /// As a server of a service address.
  var task: Balancing.Server { Balancing.Server(name: server.name, address: server.address, port: 0) }

  func count(of path: String) -> Int { shared.paths.withLock { $0.count { $0 == path } } }

  var isReleased: Bool { shared.isReleased.withLock { $0 } }

  func release() {
    shared.isReleased.withLock { $0 = true }
    shared.released.succeed()
  }

  func stop() async throws { try await channel.close() }

  private final class Shared: Sendable {
    let paths = Mutex<[String]>([])
    let isReleased = Mutex(false)
    let released = MultiThreadedEventLoopGroup.singleton.next().makePromise(of: Void.self)
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let name: String
    private let greeting: String
    private let shared: Shared

    init(name: String, greeting: String, shared: Shared) {
      self.name = name
      self.greeting = greeting
      self.shared = shared
    }

    func channelActive(context: ChannelHandlerContext) {
      context.channel.writeAndFlush(ByteBuffer(string: greeting), promise: nil)
    }

    /// The tests' messages are small enough to arrive whole, except for uploads of dots, which are discarded.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let text = String(buffer: unwrapInboundIn(data))
      let channel = context.channel
      // On a reused connection, the next request may arrive together with the end of an upload.
      let lines = text.components(separatedBy: "\r\n").map { String($0.drop { $0 == "." }) }
        .filter { !$0.isEmpty }
      guard !lines.isEmpty else { return }
      guard let first = lines.first, first.contains(" HTTP/1.") else {
        return channel.writeAndFlush(ByteBuffer(string: name + text), promise: nil)
      }
      let path = String(first.split(separator: " ")[1])
      shared.paths.withLock { $0.append(path) }
      let fails = path == "/flaky" && shared.paths.withLock { $0.count { $0 == path } } == 1
      let head =
        head(for: fails ? "/500" : path) + ["server: \(name)"] + lines.dropFirst().map { "seen-\($0)" } + [
          "", "",
        ]
      let response = ByteBuffer(string: head.joined(separator: "\r\n"))
      switch path {
      case "/crash": channel.close(promise: nil)
      case "/slow", "/flaky":
        shared.released.futureResult.whenSuccess { channel.writeAndFlush(response, promise: nil) }
      default: channel.writeAndFlush(response, promise: nil)
      }
    }

    private func head(for path: String) -> [String] {
      switch path {
      case "/upgrade": ["HTTP/1.1 101 Switching Protocols", "connection: upgrade", "upgrade: echo"]
      case "/events": head(for: "/chunks") + ["content-type: text/event-stream; charset=utf-8"]
      case "/chunks": ["HTTP/1.1 200 OK", "transfer-encoding: chunked"]
      case "/download": ["HTTP/1.1 200 OK", "content-length: 1000"]
      case "/500": ["HTTP/1.1 500 Internal Server Error", "content-length: 0"]
      case "/502": ["HTTP/1.1 502 Bad Gateway", "content-length: 0"]
      case "/large": head(for: "/") + ["xkey: " + String(repeating: "k", count: 65_536)]
      default: ["HTTP/1.1 200 OK", "content-length: 0"]
      }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
      guard case ChannelEvent.inputClosed = event else { return }
      let channel = context.channel
      channel.writeAndFlush(ByteBuffer(string: "bye")).whenComplete { _ in channel.close(promise: nil) }
    }
  }
}
