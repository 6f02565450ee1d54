import Eventually
import Foundation
import TestTraits
import Testing

@testable import SwarmAPI

@Suite(.timed(.proxies)) struct SocketFileTests {
  private let request = "GET /services HTTP/1.0\r\n\r\n"

  private func access(_ path: String) -> [UInt32] {
    var status = stat()
    stat(path, &status)
    return [status.st_uid, status.st_gid, status.st_mode & 0o777]
  }

  @Test("access follows the engine's socket and its directory", .needs("root"))
  func permissions() async throws {
    try await Sockets.with { sockets in
      chown(sockets.enginePath, 12, 34)
      chmod(sockets.enginePath, 0o660)
      try await eventually("access is copied") { access(sockets.path) == [12, 34, 0o660] }
      chmod(sockets.directory, 0o700)
      try await eventually("only the owner has access") { access(sockets.path) == [12, 34, 0o600] }
    }
  }

  @Test("the socket is private while the engine has none")
  func initiallyPrivate() async throws {
    func removeEngine(_ sockets: Sockets) { unlink(sockets.enginePath) }
    try await Sockets.with(before: removeEngine) { sockets in
      _ = try await sockets.client(request)
      #expect(access(sockets.path) == [geteuid(), getegid(), 0o600])
    }
  }

  @Test("a second daemon does not take the socket")
  func secondDaemon() async throws {
    try await Sockets.with { sockets in
      _ = try await sockets.client(request)
      #expect(throws: SocketFile.Failure.self) { _ = try SocketFile(path: sockets.path) }
      #expect(try await sockets.client(request).read().contains("shop_web"))
    }
  }

  @Test("a socket that cannot be created, or is deleted, is created later")
  func retries() async throws {
    func obstruct(_ sockets: Sockets) throws {
      try FileManager.default.createDirectory(atPath: sockets.path, withIntermediateDirectories: true)
    }
    try await Sockets.with(before: obstruct) { sockets in
      try await eventually("the server has tried") {
        FileManager.default.fileExists(atPath: sockets.path + ".new")
      }
      for _ in 0..<2 {
        try FileManager.default.removeItem(atPath: sockets.path)
        #expect(try await sockets.client(request).read().contains("shop_web"))
      }
    }
  }
}
