import Cluster
import Glibc
import Support

/// The host's interfaces and their addresses, read without starting a program.
struct HostInterfaces: Sendable {
  struct Interface: Sendable {
    let name: String
    var isRunning = false
    /// Nil on a link without address resolution.
    var hardwareAddress: [UInt8]?
    var addresses: [IPPrefix] = []

    func has(_ address: IPPrefix) -> Bool { addresses.contains { $0.address == address.address } }

    /// Whether it has an address of its own in the network of `address`.
    func isInNetwork(with address: IPPrefix) -> Bool {
      addresses.contains { $0.address != address.address && $0.contains(address.address) }
    }

    /// Whether a provider routes the address to one machine, and neighbours do not resolve it.
    func isRouted(_ address: IPPrefix) -> Bool {
      address.prefixLength == address.address.bitWidth && !isInNetwork(with: address)
    }

    /// A provider's machines may share no link. Relayed packets would vanish then, where a reset lets visitors reconnect.
    func canRelay(_ address: IPPrefix, to nextHop: IPPrefix) -> Bool {
      !isRouted(address) || (nextHop.isRoutableHost && isInNetwork(with: nextHop))
    }
  }

  static let loopback = "lo"
  var interfaces: [Interface] = []

  subscript(name: String) -> Interface? { interfaces.first { $0.name == name } }

  static func read() throws(NetworkError) -> HostInterfaces {
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0 else { throw .lastError(of: "getifaddrs") }
    defer { freeifaddrs(first) }
    var host = HostInterfaces()
    var next = first
    while let entry = next?.pointee {
      host.add(entry)
      next = entry.ifa_next
    }
    return host
  }

  private mutating func add(_ entry: ifaddrs) {
    // An IPv4 address comes with its label, such as `eth0:1`.
    let name = String(String(cString: entry.ifa_name).prefix(while: { $0 != ":" }))
    let place = interfaces.firstIndex { $0.name == name } ?? interfaces.count
    if place == interfaces.count { interfaces.append(Interface(name: name)) }
    let isRunning = entry.ifa_flags & 0x40 != 0
    let hasNoResolution = entry.ifa_flags & 0x80 != 0
    interfaces[place].isRunning = isRunning
    guard let address = entry.ifa_addr else { return }
    if Int32(address.pointee.sa_family) == AF_PACKET {
      // The length and the address in `sockaddr_ll`.
      let link = Array(UnsafeRawBufferPointer(start: UnsafeRawPointer(address) + 11, count: 7))
      if link[0] == 6, !hasNoResolution { interfaces[place].hardwareAddress = Array(link[1...]) }
    } else if let bytes = RawSocketAddress.host(of: address), let mask = entry.ifa_netmask {
      let length = RawSocketAddress.host(of: mask)?.reduce(0) { $0 + $1.nonzeroBitCount }
      interfaces[place].addresses.append(IPPrefix(IPAddress(bytes: bytes), prefixLength: length))
    }
  }

  /// The interface in the address's network, else that of the default route, else that of the node's own
  /// address.
  func interface(for address: IPPrefix, node: IPAddress?) -> Interface? {
    let links = interfaces.filter { $0.name != Self.loopback }
    if let link = links.first(where: { $0.isInNetwork(with: address) }) { return link }
    if let name = Self.defaultRoute(isIPv6: address.isIPv6), let link = self[name] { return link }
    return node.flatMap { own in links.first { $0.has(IPPrefix(own)) } }
  }

  /// The interface of the default route with the lowest metric.
  private static func defaultRoute(isIPv6: Bool) -> String? {
    var routes: [(name: String, metric: Int)] = []
    for words in lines(of: isIPv6 ? "/proc/net/ipv6_route" : "/proc/net/route") where words.count >= 10 {
      if isIPv6, words[1] == "00", words[9] != loopback {
        routes.append((words[9], Int(words[5], radix: 16) ?? 0))
      } else if !isIPv6, words[7] == "00000000" {
        routes.append((words[0], Int(words[6]) ?? 0))
      }
    }
    return routes.min { $0.metric < $1.metric }?.name
  }
}

/// The words of each line of a file; empty if it cannot be read.
func lines(of path: String) -> [[String]] { lines(in: (bytes(ofFile: path) ?? [])[...]) }

func lines(in bytes: ArraySlice<UInt8>) -> [[String]] {
  bytes.split(separator: 0x0A).map { line in
    line.split(whereSeparator: { $0 <= 0x20 }).map { String(decoding: $0, as: UTF8.self) }
  }
}
