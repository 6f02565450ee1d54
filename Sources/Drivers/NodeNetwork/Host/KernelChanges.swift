// See `RawSocketAddress`.
import CMount
import Cluster
import Glibc

/// Tells from netlink's notifications whether the kernel's network configuration has changed, so that an unchanged host
/// need not be inspected.
struct KernelChanges {
  /// The groups of rtnetlink(7): links, neighbours, IPv4 addresses and routes, IPv6 addresses and routes, and the
  /// IPv4 sysctls.
  private static let routeGroups: [UInt32] = [1, 3, 5, 7, 9, 11, 24]
  /// `NFNLGRP_NFTABLES`.
  private static let filterGroups: [UInt32] = [7]

  private let route = Self.subscribe(protocol: 0, to: Self.routeGroups)
  private let filter = Self.subscribe(protocol: 12, to: Self.filterGroups)

  /// False if changes may go unannounced. Those of iptables' legacy backend always do.
  var isComplete: Bool { route != nil && filter != nil && lines(of: "/proc/net/ip_tables_names").isEmpty }

  private static func subscribe(protocol number: Int32, to groups: [UInt32]) -> Descriptor? {
    let type = Int32(SOCK_RAW.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    guard let socket = try? Descriptor(Glibc.socket(AF_NETLINK, type, number), from: "socket") else {
      return nil
    }
    // `sockaddr_nl`: the family, padding, the port and the groups' mask.
    let address = (UInt16(AF_NETLINK), UInt16(0), UInt32(0), groups.reduce(UInt32(0)) { $0 | 1 << ($1 - 1) })
    let result = withUnsafeBytes(of: address) {
      bind(socket.number, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    return result == 0 ? socket : nil
  }

  /// Whether anything has changed since the last call.
  func take() -> Bool {
    let hasRouteChange = Self.drain(route, where: Self.matters)
    return Self.drain(filter) { _ in true } || hasRouteChange
  }

  /// Only the head of each message is read.
  private static func drain(_ socket: Descriptor?, where matters: (UnsafeRawBufferPointer) -> Bool) -> Bool {
    guard let socket else { return false }
    var head = [UInt8](repeating: 0, count: 32)
    var hasChanged = false
    for _ in 0..<10_000 {
      if recv(socket.number, &head, head.count, 0) >= 0 {
        hasChanged = hasChanged || head.withUnsafeBytes(matters)
      } else if errno == ENOBUFS {
        hasChanged = true
      } else {
        break
      }
    }
    return hasChanged
  }

  /// ARP, the lifetimes of ingress addresses, and the router advertisements that renew IPv6 addresses and routes never rest.
  private static func matters(_ message: UnsafeRawBufferPointer) -> Bool {
    switch message.loadUnaligned(fromByteOffset: 4, as: UInt16.self) {
    // RTM_NEWNEIGH, RTM_DELNEIGH
    case 28, 29:
      message.loadUnaligned(fromByteOffset: 20, as: UInt32.self)
        == if_nametoindex(ClusterNetwork.tunnelDevice)
    // RTM_NEWADDR. Without IFA_F_PERMANENT it may only extend a lifetime; a new address also brings a route.
    case 20: Int32(message[16]) == AF_INET && message[18] & 0x80 != 0
    // RTM_NEWROUTE
    case 24: Int32(message[16]) == AF_INET
    default: true
    }
  }
}
