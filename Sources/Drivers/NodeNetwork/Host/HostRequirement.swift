import Cluster
import Foundation
import Support

/// One thing that Tercet has set on the host, or needs from it. Together they are the host's desired state.
enum HostRequirement: Hashable, Sendable {
  // MARK: Set by a plan

  /// The device exists and is up.
  case link(String, mtu: Int?, mac: String?)
  case address(IPPrefix, device: String)
  case route(IPPrefix, device: String, gateway: IPAddress? = nil)
  case neighbour(IPAddress, mac: String)
  /// VXLAN sends frames for this MAC address to that node.
  case forwardingEntry(mac: String, node: String)
  case wireGuardPeer(WireGuardKey, subnet: IPPrefix, port: Int)
  /// An nftables table, with the number of rules in each chain if they matter.
  case table(String, rules: [String: Int]?)
  case dockerException(DockerException)
  /// This sysctl is on.
  case forwarding(sysctl: String)
  /// Docker's bridge is up, and has this address and its route.
  case bridge(IPPrefix)
  case file(String, text: String)
  /// The resolver forwards to the name servers in this text.
  case nameServers(String)
  case resolver(process: Int32)

  // MARK: Only reported

  case dockerRules
  case dockerBridge
  case localAddress(String)
  /// The interface with the node's address carries the tunnel's packets.
  case uplink(NetworkPlan.Topology)
  /// No other route leads into the range.
  case unshadowed(IPPrefix)
  case connectionTracking

  /// The kernel announces no change of it, and checking it starts no process.
  var isPolled: Bool {
    switch self {
    case .file, .nameServers, .resolver, .connectionTracking: true
    default: false
    }
  }

  /// - Parameter owner: the plan that has set it.
  func kind(owner: HostFault.Kind) -> HostFault.Kind {
    switch self {
    case .dockerRules: .dockerRules
    case .dockerBridge: .dockerBridge
    case .localAddress: .address
    case .uplink, .unshadowed, .connectionTracking: .unfit
    default: owner
    }
  }

  /// Nil if the host meets it.
  func fault(on host: HostSnapshot) async throws(NetworkError) -> String? {
    let tunnel = ClusterNetwork.tunnelDevice
    switch self {
    case .link(let name, let mtu, let mac):
      guard let link = try await host.interface(name) else { return "the device \(name) is missing" }
      if !link.flags.contains("UP") { return "the device \(name) is down" }
      if let mtu, link.mtu != mtu { return "the MTU of \(name) is not \(mtu)" }
      return mac == nil || link.address == mac ? nil : "the device \(name) has another MAC address"
    case .address(let address, let device):
      let isThere = try await host.interface(device)?.addresses.contains {
        $0.local == address.host && $0.prefixlen == address.prefixLength
      }
      return isThere == true ? nil : "the address \(address) is missing on \(device)"
    case .route(let subnet, let device, let gateway):
      let isThere = try await host.routes(isIPv6: subnet.isIPv6).contains {
        IPPrefix($0.dst) == subnet && $0.dev == device && $0.gateway == gateway?.description
      }
      return isThere ? nil : "the route to \(subnet) through \(device) is missing"
    case .neighbour(let address, let mac):
      let isThere = try await host.neighbours.contains { $0.dst == "\(address)" && $0.lladdr == mac }
      return isThere ? nil : "the neighbour entry of \(address) is missing on \(tunnel)"
    case .forwardingEntry(let mac, let node):
      let isThere = try await host.forwardingEntries.contains {
        $0.mac == mac && $0.dst == canonicalAddress(node)
      }
      return isThere ? nil : "the forwarding entry for \(node) is missing on \(tunnel)"
    case .wireGuardPeer(let key, let subnet, let port):
      guard try await host.lines(of: .wg, "show", tunnel, "listen-port") == ["\(port)"] else {
        return "WireGuard does not listen at port \(port)"
      }
      let isThere = try await host.lines(of: .wg, "show", tunnel, "allowed-ips").contains(
        "\(key.text)\t\(subnet)")
      return isThere ? nil : "WireGuard's peer for \(subnet) is missing"
    case .table(let name, let rules):
      return try await host.fault(ofTable: name, rules: rules)
    case .dockerException(let exception):
      return await exception.isInForce(on: host) ? nil : "Tercet's rule in \(exception.place) is missing"
    case .forwarding(let sysctl):
      return HostForwarding.isOff(sysctl) ? "the sysctl \(sysctl.replacing("/", with: ".")) is off" : nil
    case .bridge(let address):
      return try await HostForwarding.fault(ofBridge: address, on: host)
    case .file(let path, let text):
      return contents(of: path) == text ? nil : "the file \(path) is missing or changed"
    case .nameServers(let text):
      return contents(of: Resolver.hostFile) == text ? nil : "the resolver is behind \(Resolver.hostFile)"
    case .resolver(let process):
      return isProcess(process, where: Resolver.isCommandLine) ? nil : "Tercet's Unbound has ended"
    case .dockerRules:
      return try await DockerRules.fault(on: host)
    case .dockerBridge:
      guard if_nametoindex(ClusterNetwork.bridgeDevice) == 0 else { return nil }
      return "Docker's bridge \(ClusterNetwork.bridgeDevice) was deleted, so containers have no network; "
        + DockerRules.remedy
    case .localAddress(let address):
      guard !isLocalAddress(address) else { return nil }
      return
        "no interface has the node's address \(address); restore it, or run `tercet node move NEW_ADDRESS` there"
    case .uplink(let topology):
      return HostNetwork.uplinkError(topology, try await host.interfaces)?.description
    case .unshadowed(let range):
      guard let route = try await host.routes(isIPv6: false).first(where: { $0.shadows(range) }) else {
        return nil
      }
      return
        "the route \(route.dst) (\(route.dev ?? route.type ?? "no device")) takes packets of the cluster "
        + "network \(range); remove it"
    case .connectionTracking:
      guard let count = sysctl("net/netfilter/nf_conntrack_count"),
        let limit = sysctl("net/netfilter/nf_conntrack_max"), limit > 0, count >= limit / 10 * 9
      else { return nil }
      return "the connection tracking table of \(limit) entries is nearly full, and a full one drops new "
        + "connections; raise the sysctl net.netfilter.nf_conntrack_max"
    }
  }
}

/// Nil if the kernel lacks it.
func sysctl(_ path: String) -> Int? { lines(of: "/proc/sys/" + path).first?.first.flatMap { Int($0) } }

/// Whether an interface of this machine has the address. True if that cannot be told.
public func isLocalAddress(_ text: String) -> Bool {
  guard let address = IPAddress(text), !text.hasPrefix("127."), let host = try? HostInterfaces.read() else {
    return true
  }
  return host.interfaces.contains { $0.has(IPPrefix(address)) }
}
