// See `RawSocketAddress`.
import CMount
import Cluster
import Glibc

/// Asks a link who has an address, through ARP or neighbour discovery, and hears the machines that claim one.
struct NeighbourSocket {
  struct Link: Hashable {
    let index: UInt32
    let hardwareAddress: [UInt8]
    let isIPv6: Bool
  }

  private let link: Link
  private let socket: Descriptor

  init(on link: Link) throws(NetworkError) {
    self.link = link
    guard link.isIPv6 else {
      socket = try Descriptor.socket(AF_PACKET)
      guard Self.broadcast(on: link).bind(socket) else { throw .lastError(of: "listening for ARP") }
      return
    }
    socket = try Descriptor.socket(AF_INET6, isRaw: true, protocol: Int32(IPPROTO_ICMPV6))
    var hops = Int32(255)
    var index = link.index
    setsockopt(socket.number, Int32(IPPROTO_IPV6), IPV6_MULTICAST_HOPS, &hops, 4)
    // SO_BINDTOIFINDEX, and ICMPV6_FILTER, in which a set bit blocks a type.
    setsockopt(socket.number, SOL_SOCKET, 62, &index, 4)
    var filter = [UInt32](repeating: .max, count: 8)
    filter[136 / 32] = ~(1 << (136 % 32))
    setsockopt(socket.number, Int32(IPPROTO_ICMPV6), 1, &filter, 32)
  }

  private static func broadcast(on link: Link) -> RawSocketAddress {
    RawSocketAddress(broadcastOn: link.index, etherType: 0x0806)
  }

  /// Neither the question nor its answer changes a neighbour's entry for the address.
  func ask(for address: IPAddress) {
    guard link.isIPv6 else {
      // RFC 5227, 2.1.1: a request without a sender's address. Linux does not answer it as a proxy.
      var packet: [UInt8] = [0, 1, 8, 0, 6, 4, 0, 1]
      for part in [link.hardwareAddress, [UInt8](repeating: 0, count: 10), address.bytes] { packet += part }
      Self.broadcast(on: link).send(packet, through: socket)
      return
    }
    // RFC 4861, 7.2.2. Duplicate address detection would make the other machine advertise itself to all nodes.
    var packet: [UInt8] = [135, 0, 0, 0, 0, 0, 0, 0]
    for part in [address.bytes, [1, 1], link.hardwareAddress] { packet += part }
    let prefix: [UInt8] = [0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xFF]
    RawSocketAddress(IPAddress(bytes: prefix + address.bytes.suffix(3)), interface: link.index).send(
      packet, through: socket)
  }

  /// The claims that have arrived. A flood is left to overflow the socket.
  func claims() -> [(address: IPAddress, hardwareAddress: [UInt8])] {
    var found: [(address: IPAddress, hardwareAddress: [UInt8])] = []
    for _ in 0..<256 {
      guard let packet = socket.receive()?.packet else { break }
      if let claim = link.isIPv6 ? Self.advertisement(Array(packet)) : Self.sender(ofARP: Array(packet)) {
        found.append(claim)
      }
    }
    return found
  }

  private static func sender(ofARP packet: [UInt8]) -> (IPAddress, [UInt8])? {
    guard packet.count >= 28, packet[2..<6] == [8, 0, 6, 4] else { return nil }
    return (IPAddress(bytes: Array(packet[14..<18])), Array(packet[8..<14]))
  }

  /// RFC 4861, 4.4: the answer to a multicast solicitation has the option with the target's hardware address.
  private static func advertisement(_ packet: [UInt8]) -> (IPAddress, [UInt8])? {
    guard packet.first == 136 else { return nil }
    var option = 24
    while option + 8 <= packet.count, packet[option + 1] > 0 {
      if packet[option] == 2 {
        return (IPAddress(bytes: Array(packet[8..<24])), Array(packet[option + 2..<option + 8]))
      }
      option += Int(packet[option + 1]) * 8
    }
    return nil
  }
}
