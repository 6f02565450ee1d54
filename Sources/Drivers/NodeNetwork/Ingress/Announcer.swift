import Cluster
import Glibc

/// Tells the neighbours on a link that an address is here now.
struct Announcer {
  /// Kept open, because closing a packet socket takes the kernel several milliseconds.
  private var packetSocket: Descriptor?

  mutating func announce(_ address: IPAddress, on interface: HostInterfaces.Interface)
    throws(NetworkError)
  {
    guard let hardware = interface.hardwareAddress else { return }
    let index = if_nametoindex(interface.name)
    if address.isIPv6 { return try advertise(address, from: hardware, on: index) }
    if packetSocket == nil { packetSocket = try Descriptor.socket(AF_PACKET) }
    guard let socket = packetSocket else { return }
    // RFC 5227, 2.3: an ARP request for the own address.
    var packet: [UInt8] = [0, 1, 8, 0, 6, 4, 0, 1]
    for part in [hardware, address.bytes, [0, 0, 0, 0, 0, 0], address.bytes] { packet += part }
    guard RawSocketAddress(broadcastOn: index, etherType: 0x0806).send(packet, through: socket) else {
      throw .lastError(of: "sending ARP")
    }
  }

  /// RFC 4861, 7.2.6: an unsolicited neighbour advertisement with the override flag. The kernel adds the
  /// checksum.
  private func advertise(_ address: IPAddress, from hardware: [UInt8], on index: UInt32)
    throws(NetworkError)
  {
    let socket = try Descriptor.socket(AF_INET6, isRaw: true, protocol: Int32(IPPROTO_ICMPV6))
    var hops: Int32 = 255
    setsockopt(socket.number, Int32(IPPROTO_IPV6), IPV6_MULTICAST_HOPS, &hops, 4)
    var packet: [UInt8] = [136, 0, 0, 0, 0x20, 0, 0, 0]
    for part in [address.bytes, [2, 1], hardware] { packet += part }
    let allNodes = IPAddress(bytes: [0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1])
    guard RawSocketAddress(address).bind(socket),
      RawSocketAddress(allNodes, interface: index).send(packet, through: socket)
    else { throw .lastError(of: "sending a neighbour advertisement") }
  }
}
