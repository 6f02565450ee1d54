import Eventually
import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

/// A client's TCP connection that collects all it receives. It is closed when released.
final class Connection: Sendable {
  /// The default source address. Other nodes connect from 127.0.0.1.
  static let visitor = "127.0.0.9"

  private let channel: any Channel
  private let input: Input

  /// - Parameter tls: the handshake's host name and protocol. Any certificate is accepted.
  init(
    _ host: String = "127.0.0.1", _ port: Int, from source: String = visitor,
    tls: (name: String, protocol: String)? = nil
  ) async throws {
    let input = Input()
    self.input = input
    channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .bind(to: SocketAddress(ipAddress: source, port: 0))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          if let tls {
            var settings = TLSConfiguration.makeClientConfiguration()
            settings.certificateVerification = .none
            settings.trustRoots = .certificates([])
            settings.applicationProtocols = [tls.protocol]
            try channel.pipeline.syncOperations.addHandler(
              NIOSSLClientHandler(context: NIOSSLContext(configuration: settings), serverHostname: tls.name))
          }
          try channel.pipeline.syncOperations.addHandler(input)
        }
      }
      .connect(to: SocketAddress(ipAddress: host, port: port)).get()
  }

  deinit { channel.close(promise: nil) }

  var isOpen: Bool { channel.isActive }

  func send(_ text: String) async throws { try await channel.writeAndFlush(ByteBuffer(string: text)) }

  func send(bytes: [UInt8]) async throws { try await channel.writeAndFlush(ByteBuffer(bytes: bytes)) }

  var unread: [UInt8] { input.bytes.withLock { $0 } }

  func endOutput() async throws { try await channel.close(mode: .output) }

  /// All that arrives until the input ends with a suffix or the connection is closed.
  func read(until suffix: String) async throws -> String {
    try await eventually("an answer arrives") {
      !isOpen || input.bytes.withLock { $0.suffix(suffix.utf8.count).elementsEqual(suffix.utf8) }
    }
    return input.bytes.withLock { bytes in
      defer { bytes = [] }
      return String(decoding: bytes, as: UTF8.self)
    }
  }

  /// The name of the `Origin` that answers a message which is not HTTP; empty if the connection is closed.
  func ping() async throws -> String {
    try? await send("\0ping\n")
    return String(try await read(until: "ping\n").prefix { $0 != "\0" })
  }

  func request(_ line: String = "GET /", host: String = "example.org", headers: [String] = []) async throws
    -> Response
  {
    try await send(
      (["\(line) HTTP/1.1", "host: \(host)"] + headers + ["", ""]).joined(separator: "\r\n"))
    return Response(text: try await read(until: "\n"))
  }

  struct Response {
    var text: String

    /// Nil if the connection was closed without a response.
    var status: Int? { Int(text.dropFirst("HTTP/1.1 ".count).prefix(3)) }

    subscript(header: String) -> String? {
      text.components(separatedBy: "\r\n").first { $0.hasPrefix("\(header): ") }
        .map { String($0.dropFirst(header.count + 2)) }
    }
  }

  private final class Input: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    let bytes = Mutex<[UInt8]>([])

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let part = unwrapInboundIn(data)
      bytes.withLock { $0 += part.readableBytesView }
    }
  }
}
