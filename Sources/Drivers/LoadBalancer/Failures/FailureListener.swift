import Dispatch
import Foundation
import NIOCore

/// Receives HAProxy's log of failed and slow requests. HAProxy never waits for it: it drops the lines that the socket
/// cannot take.
package struct FailureListener: Sendable {
  private let path: String
  private let group: String?

  package init(_ configuration: LoadBalancer.Configuration) {
    path = configuration.failureSocket
    group = configuration.user
  }

  /// Passes each failure to `take`, on another thread, for as long as `body` runs.
  package nonisolated(nonsending) func listen(
    _ take: @escaping @Sendable (RequestFailure) -> Void,
    during body: nonisolated(nonsending) () async throws -> Void
  ) async throws {
    let socket = try open()
    // NIO's datagram channel needs the sender's address, and HAProxy's socket has none.
    let source = DispatchSource.makeReadSource(
      fileDescriptor: socket, queue: DispatchQueue(label: "failures"))
    source.setEventHandler { @Sendable in
      var line = [UInt8](repeating: 0, count: RequestFailure.maximumBytes)
      while case let count = recv(socket, &line, RequestFailure.maximumBytes, 0), count >= 0 {
        if let failure = RequestFailure(line: line[..<count]) { take(failure) }
      }
    }
    source.setCancelHandler { @Sendable in close(socket) }
    source.activate()
    defer { source.cancel() }
    try await body()
  }

  /// Only root and HAProxy's group may write to the socket.
  private func open() throws -> Int32 {
    let address = try SocketAddress(unixDomainSocketPath: path)
    let directory = URL(filePath: path).deletingLastPathComponent().path
    // HAProxy must pass through it whatever the umask is. If it cannot be created, binding fails.
    if mkdir(directory, 0o755) == 0 { chmod(directory, 0o755) }
    unlink(path)
    let file = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard file >= 0 else { throw IOError(errnoCode: errno, reason: "cannot open \(path)") }
    let groupID = group.flatMap { getgrnam($0)?.pointee.gr_gid } ?? .max
    guard address.withSockAddr({ bind(file, $0, socklen_t($1)) }) == 0, chmod(path, 0o660) == 0,
      chown(path, .max, groupID) == 0
    else {
      defer { close(file) }
      throw IOError(errnoCode: errno, reason: "cannot open \(path)")
    }
    return file
  }
}
