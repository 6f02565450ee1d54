import Cluster
import Glibc

/// A file descriptor that is closed with its last reference.
final class Descriptor {
  let number: Int32

  /// Takes the result of a system call, and throws if it has failed.
  init(_ result: Int32, from call: String) throws(NetworkError) {
    guard result >= 0 else { throw .lastError(of: call) }
    number = result
  }

  deinit { close(number) }

  /// Calls `connect` or `bind`. Returns 0 or `errno`.
  func call(_ function: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32, _ host: IPAddress, port: Int)
    -> Int32
  {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = host.ipv4Bits.bigEndian
    address.sin_port = UInt16(port).bigEndian
    return withUnsafePointer(to: address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        function(number, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0 ? 0 : errno
      }
    }
  }
}

extension NetworkError {
  static func lastError(of call: String) -> NetworkError {
    let code = errno
    return .stepFailed(call, reason: String(cString: strerror(code)))
  }
}
