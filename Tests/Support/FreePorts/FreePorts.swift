import Glibc
import Synchronization

/// Ports of the loopback for the servers that tests start.
///
/// They are below the kernel's ephemeral range (from 32768, `ip(7)`). In that range, another test's
/// connection could take a port between the check and the server's start, and a client that connects early
/// could be given the server's port as its own. Each port is handed out once per process.
public enum FreePorts {
  private static let next = Mutex(Int(getpid()) % 1_000 * 10)

  /// A port from 20000 to 29999 on which nobody listens.
  public static func take() -> Int {
    for _ in 0..<10_000 {
      let port = next.withLock { next in
        next = (next + 1) % 10_000
        return 20_000 + next
      }
      if isFree(port) { return port }
    }
    preconditionFailure("no port from 20000 to 29999 of the loopback is free")
  }

  /// Whether a server could listen on the port.
  public static func isFree(_ port: Int) -> Bool {
    let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    defer { close(socket) }
    // With this, neither closed connections nor a copy of this socket in a starting process occupy the port.
    var reuse: Int32 = 1
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = UInt16(port).bigEndian
    address.sin_addr.s_addr = inet_addr("127.0.0.1")
    return withUnsafeBytes(of: &address) { bytes in
      bind(
        socket, bytes.baseAddress!.assumingMemoryBound(to: sockaddr.self),
        socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
    }
  }
}
