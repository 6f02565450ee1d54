import Foundation
import Glibc
import Peers
import Testing

extension TestManager {
  /// Makes the kernel drop a share of the packets that arrive at this manager's port, with a socket filter
  /// (socket(7)). New connections inherit the listener's.
  func dropPackets(percent: UInt32) {
    let loadRandom: UInt32 = 0xFFFF_F038
    // `struct sock_filter`: accept the packet if a random number modulo 100 is at least `percent`.
    let program: [(code: UInt16, ifTrue: UInt8, ifFalse: UInt8, operand: UInt32)] = [
      (0x20, 0, 0, loadRandom), (0x94, 0, 0, 100), (0x35, 0, 1, percent), (0x06, 0, 0, .max), (0x06, 0, 0, 0),
    ]
    program.withUnsafeBytes { instructions in
      let filter = (count: UInt16(program.count), start: instructions.baseAddress)
      withUnsafeBytes(of: filter) { option in
        for socket in 0..<Int32(4_096) where Self.localPort(of: socket) == peers.port {
          let result = setsockopt(
            socket, SOL_SOCKET, SO_ATTACH_FILTER, option.baseAddress, socklen_t(option.count))
          #expect(result == 0 || Self.localPort(of: socket) != peers.port)
        }
      }
    }
  }

  /// Whether a connection to this manager's port is in the state SYN-SENT.
  var hasUnansweredCaller: Bool {
    get throws {
      let remoteAndState = String(format: ":%04X 02 ", peers.port)
      // `String(contentsOfFile:)` would read only the first page.
      let table = try #require(try FileHandle(forReadingAtPath: "/proc/self/net/tcp")?.readToEnd())
      return String(decoding: table, as: UTF8.self).contains(remoteAndState)
    }
  }

  private static func localPort(of socket: Int32) -> Int? {
    var address = sockaddr()
    var length = socklen_t(MemoryLayout<sockaddr>.size)
    guard getsockname(socket, &address, &length) == 0, address.sa_family == AF_INET else { return nil }
    return Int(UInt16(bigEndian: unsafeBitCast(address, to: sockaddr_in.self).sin_port))
  }
}
