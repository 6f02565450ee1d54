import Foundation
import NIOCore

/// One address that cannot be bound would keep HAProxy from loading its configuration.
let kernelHasIPv6 = access("/proc/net/if_inet6", F_OK) == 0

/// Whether another program has the port, so that HAProxy could not bind it.
///
/// Binds with the options that let HAProxy share ports with its old workers. It does not listen, so it takes
/// no client's connection.
func isTaken(_ port: Int, at host: String) -> Bool {
  guard let address = try? SocketAddress.makeAddressResolvingHost(host, port: port) else { return false }
  let probe = socket(address.protocol.rawValue, Int32(SOCK_STREAM.rawValue), 0)
  defer { close(probe) }
  var yes: Int32 = 1
  for option in [SO_REUSEADDR, SO_REUSEPORT] {
    setsockopt(probe, SOL_SOCKET, option, &yes, socklen_t(MemoryLayout<Int32>.size))
  }
  // The gateway address may not exist yet.
  setsockopt(probe, Int32(IPPROTO_IP), IP_FREEBIND, &yes, socklen_t(MemoryLayout<Int32>.size))
  return address.withSockAddr { bind(probe, $0, socklen_t($1)) == -1 && errno == EADDRINUSE }
}
