import AsyncHTTPClient
import Foundation
import NIOCore
import NIOPosix
import Testing
import Timing

@testable import DockerEngine

@Suite("A response with a chunk for each line")
struct BodyJoinerTests {
  private static let lines = (1000..<2000).map { "\($0)\n" }
  private static let response =
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + lines.map { "5\r\n\($0)\r\n" }.joined()

  @Test("arrives whole, in few parts")
  func joins() async throws {
    let parts = try await parts(of: Self.response + "0\r\n\r\n")
    #expect(parts.joined() == Self.lines.joined())
    #expect(parts.count < 20)
  }

  @Test("fails if it breaks off")
  func breaksOff() async {
    await #expect(throws: DockerError.self) { try await parts(of: Self.response) }
  }

  /// The parts of the body, from a socket that answers with these bytes and closes.
  private func parts(of response: String) async throws -> [String] {
    let socket = "/tmp/tercet-joiner-\(UUID()).sock"
    defer { try? FileManager.default.removeItem(atPath: socket) }
    let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { $0.pipeline.addHandler(Responder(response)) }
      .bind(unixDomainSocketPath: socket).get()
    defer { server.close(promise: nil) }
    let client = EngineClient(socket: socket)
    var request = EngineRequest(.get, "/logs", what: "read").timeout(.seconds(120))
    request.usesNewestVersion = true
    var parts: [String] = []
    do {
      let body = try await client.stream(request)
      try await client.translated { for try await part in body { parts.append(String(buffer: part)) } }
    } catch {
      try await client.shutdown()
      throw error
    }
    try await client.shutdown()
    return parts
  }
}

private final class Responder: ChannelInboundHandler, Sendable {
  typealias InboundIn = ByteBuffer

  private let response: String

  init(_ response: String) { self.response = response }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let channel = context.channel
    channel.writeAndFlush(ByteBuffer(string: response)).whenComplete { _ in channel.close(promise: nil) }
  }
}
