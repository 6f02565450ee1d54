import Glibc
import NIOCore

/// Guesses the address at which other nodes reach this machine.
enum LocalAddress {
  /// Those of its interfaces, without loopback, link-local addresses and containers' bridges. IPv4 if there is any.
  static var candidates: [String] {
    let ipv4 = candidates(ofVersion: "0.0.0.0")
    return ipv4.isEmpty ? candidates(ofVersion: "::") : ipv4
  }

  static func candidates(ofVersion example: String) -> [String] {
    let usable = ((try? System.enumerateDevices()) ?? []).filter { device in
      !["lo", "docker", "br-", "veth", "tercet"].contains(where: device.name.hasPrefix)
    }.compactMap(\.address?.ipAddress).filter { !$0.hasPrefix("fe80:") && !$0.hasPrefix("169.254.") }
    return usable.filter { $0.contains(":") == example.contains(":") }
  }

  static func isOwn(_ address: String) -> Bool {
    ((try? System.enumerateDevices()) ?? []).contains { $0.address?.ipAddress == address }
      || address.hasPrefix("127.")
  }

  /// Whether it belongs to the cluster network.
  static func isTercets(_ address: String) -> Bool {
    ((try? System.enumerateDevices()) ?? []).contains {
      $0.address?.ipAddress == address && $0.name.hasPrefix("tercet")
    }
  }

  /// The source address of the route to another machine. Connecting a UDP socket sends nothing.
  static func toward(_ peer: String) -> String? {
    guard let target = try? SocketAddress(ipAddress: peer, port: 9) else { return nil }
    let descriptor = socket(peer.contains(":") ? AF_INET6 : AF_INET, Int32(SOCK_DGRAM.rawValue), 0)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    guard target.withSockAddr({ connect(descriptor, $0, socklen_t($1)) }) == 0 else { return nil }
    var own = sockaddr_in6()
    var length = socklen_t(MemoryLayout<sockaddr_in6>.size)
    return withUnsafeMutablePointer(to: &own) { pointer in
      guard
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1, { getsockname(descriptor, $0, &length) })
          == 0
      else { return nil }
      return peer.contains(":")
        ? SocketAddress(pointer.pointee).ipAddress
        : pointer.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { SocketAddress($0.pointee).ipAddress }
    }
  }
}
