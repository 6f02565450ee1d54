import Eventually
import Foundation
import Logging
import NIOCore
import Testing

@testable import SwarmAPI

/// A server in a temporary directory. The test plays both the client and the engine.
struct Sockets: Sendable {
  let directory = "/tmp/tercet-swarm-\(UUID().uuidString)"
  let engine = RawSocket()

  var path: String { "\(directory)/run/swarm.sock" }
  var enginePath: String { "\(directory)/engine.sock" }

  static func with(
    gateway: (any SwarmGateway)? = nil, before: (Sockets) throws -> Void = { _ in },
    _ body: (Sockets) async throws -> Void
  ) async throws {
    let sockets = Sockets()
    try FileManager.default.createDirectory(
      atPath: sockets.directory, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o755])
    defer { try? FileManager.default.removeItem(atPath: sockets.directory) }
    try sockets.engine.listen(at: sockets.enginePath)
    try before(sockets)
    let server = SwarmServer(
      path: sockets.path, engineSocket: sockets.enginePath, checkInterval: .milliseconds(10),
      logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, view: { Scene().view },
      gateway: gateway, provide: { _ in true })
    async let _: Void = server.run()
    try await body(sockets)
  }

  /// A new client that has sent the text.
  func client(_ text: String) async throws -> RawSocket {
    let socket = RawSocket()
    let address = try SocketAddress(unixDomainSocketPath: path)
    try await eventually("the server listens") {
      address.withSockAddr { connect(socket.descriptor, $0, socklen_t($1)) } == 0
    }
    try await socket.send(text)
    return socket
  }
}

/// A non-blocking unix socket without a buffer of its own.
final class RawSocket: Sendable {
  let descriptor: Int32

  init(_ descriptor: Int32 = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)) {
    self.descriptor = descriptor
    _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
  }

  deinit { close(descriptor) }

  func listen(at path: String) throws {
    let bound = try SocketAddress(unixDomainSocketPath: path).withSockAddr {
      bind(descriptor, $0, socklen_t($1))
    }
    try #require(bound == 0 && Glibc.listen(descriptor, 16) == 0)
  }

  /// Accepts a connection and reads the head of its request.
  func accept(expecting start: String) async throws -> RawSocket {
    var accepted: Int32 = -1
    try await eventually("a connection arrives") {
      accepted = Glibc.accept(descriptor, nil, nil)
      return accepted >= 0
    }
    let socket = RawSocket(accepted)
    #expect(try await socket.read(through: "\r\n\r\n").hasPrefix(start))
    return socket
  }

  /// Returns how many bytes the kernel took.
  func offer(_ bytes: [UInt8]) -> Int {
    max(0, Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)))
  }

  func send(_ text: String) async throws {
    var rest = Array(text.utf8)
    try await eventually("all is sent") {
      rest.removeFirst(offer(rest))
      return rest.isEmpty
    }
  }

  func end(_ direction: Int = SHUT_WR) { shutdown(descriptor, Int32(direction)) }

  /// Reads through the marker, or without one to the end of the input.
  func read(through marker: String? = nil) async throws -> String {
    var received: [UInt8] = []
    var piece = [UInt8](repeating: 0, count: marker == nil ? 65_536 : 1)
    try await eventually("\(marker ?? "the end") arrives") {
      while marker.map({ received.reversed().starts(with: $0.utf8.reversed()) }) != true {
        let count = recv(descriptor, &piece, piece.count, 0)
        guard count > 0 else { return count == 0 || errno != EAGAIN }
        received += piece[..<count]
      }
      return true
    }
    return String(decoding: received, as: UTF8.self)
  }
}
