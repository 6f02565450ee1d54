import Cluster
import Foundation
import NIOCore
import Support

/// The host's interfaces and IPv4 routes. Property names are the JSON keys of iproute2.
struct HostNetwork {
  struct Interface: Decodable {
    struct Address: Decodable {
      var local: String?
      var prefixlen: Int?
    }

    @DefaultEmpty var ifname: String
    var mtu: Int?
    @DefaultEmpty var flags: [String]
    /// The MAC address.
    var address: String?
    var master: String?
    @DefaultEmpty var addresses: [Address]

    enum CodingKeys: String, CodingKey {
      case ifname, mtu, flags, address, master
      case addresses = "addr_info"
    }
  }

  struct Link: Decodable {
    @DefaultEmpty var ifname: String
    var ifalias: String?
  }

  struct BridgePort: Decodable {
    var ifname: String?
    var master: String?
    var hairpin: Bool?
  }

  struct Route: Decodable {
    @DefaultEmpty var dst: String
    var dev: String?
    var gateway: String?
    /// Such as `blackhole`; nil for an ordinary route.
    var type: String?

    /// Nil for the default route.
    var subnet: IPPrefix? { IPPrefix(ipv4Network: dst) ?? IPPrefix(ipv4Network: dst + "/32") }

    /// Whether it is another program's, and wins over Tercet's routes for a part of the range.
    func shadows(_ range: IPPrefix) -> Bool {
      guard let subnet, ![ClusterNetwork.tunnelDevice, ClusterNetwork.bridgeDevice].contains(dev) else {
        return false
      }
      return subnet.prefixLength >= range.prefixLength && subnet.overlaps(range)
    }
  }

  var interfaces: [Interface]
  var routes: [Route]
  var tunnel: Link?

  static func read() async throws(NetworkError) -> HostNetwork {
    let links: [Link] = try await Tool.ip.query("link", "show")
    return HostNetwork(
      interfaces: try await Tool.ip.query("address", "show"),
      routes: try await Tool.ip.query("-4", "route", "show", "table", "all"),
      tunnel: links.first { $0.ifname == ClusterNetwork.tunnelDevice })
  }

  /// Throws if the range holds a name server or a connected machine, such as the operator's behind the default route.
  static func checkContacts(_ range: IPPrefix) async throws(NetworkError) {
    func addresses(_ line: Substring) -> [IPAddress] {
      line.split { !$0.isNumber && $0 != "." }.compactMap { IPAddress(ipv4: String($0)) }
    }
    // With systemd-resolved the first file names only the local stub.
    let servers = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"]
      .flatMap { contents(of: $0).split(separator: "\n") }
      .filter { $0.hasPrefix("nameserver") }.flatMap(addresses)
    let peers = try await Tool.ss.run(["-Htn", "state", "established"]).split(separator: "\n").map(addresses)
      .filter { $0.count == 2 && !range.contains($0[0]) }.map { $0[1] }
    if let host = (servers + peers).first(where: range.contains) {
      throw .hidesHost(range: range, host: host)
    }
  }

  /// Throws if the network would not work here, or would cut the host off from something else.
  func check(_ topology: NetworkPlan.Topology) throws(NetworkError) {
    for route in routes {
      // VPN clients replace the default route by two of length 1.
      guard let device = route.dev,
        ![ClusterNetwork.tunnelDevice, ClusterNetwork.bridgeDevice].contains(device),
        let subnet = route.subnet, subnet.prefixLength > 1, subnet.overlaps(topology.range)
      else { continue }
      throw .overlap(range: topology.range, route: subnet, device: device)
    }
    guard Self.uplink(topology, interfaces) != nil else { throw .addressNotLocal(topology.local.address) }
    if let error = Self.uplinkError(topology, interfaces) { throw error }
  }

  private static func uplink(_ topology: NetworkPlan.Topology, _ interfaces: [Interface]) -> Interface? {
    let own = canonicalAddress(topology.local.address)
    return interfaces.first { $0.addresses.contains { $0.local == own } }
  }

  static func uplinkError(_ topology: NetworkPlan.Topology, _ interfaces: [Interface]) -> NetworkError? {
    guard let link = uplink(topology, interfaces), let mtu = link.mtu,
      mtu < topology.settings.mtu + topology.overhead
    else { return nil }
    return .linkTooSmall(device: link.ifname, mtu: mtu, overhead: topology.overhead)
  }
}

/// An IP address as the kernel writes it; nil for any other text.
func canonicalAddress(_ text: String) -> String? { (try? SocketAddress(ipAddress: text, port: 0))?.ipAddress }

extension NetworkPlan.Topology {
  var isOverIPv6: Bool { local.address.contains(":") }
  /// The bytes that VXLAN adds to a packet.
  var overhead: Int { isOverIPv6 ? 70 : 50 }

  /// Node addresses go into commands and rules as they are.
  func checkAddresses() throws(NetworkError) {
    for host in [local] + peers
    where canonicalAddress(host.address) == nil || host.address.contains(":") != isOverIPv6 {
      throw .invalidPeerAddress(node: host.name)
    }
  }
}
