import Cluster

/// The nftables tables `inet tercet` and `bridge tercet`: isolation, service addresses and masquerading.
struct PacketFilter {
  let plan: NetworkPlan
  let bridge = "\"\(ClusterNetwork.bridgeDevice)\""
  let tunnel = "\"\(ClusterNetwork.tunnelDevice)\""

  /// The conntrack mark of a published UDP port's flows, and of a port check that has its answer.
  static let mark = ClusterNetwork.proxyPort

  init(_ plan: NetworkPlan) { self.plan = plan }

  var topology: NetworkPlan.Topology { plan.topology }
  var gateway: IPAddress { topology.local.subnet.gateway }
  private var gateways: String { list([gateway] + topology.peers.map(\.subnet.gateway)) }
  private var probe: IPAddress { topology.local.subnet.probeAddress }
  private var probes: String { list([probe] + topology.peers.map(\.subnet.probeAddress)) }
  private var nodes: String { list(([topology.local] + topology.peers).map(\.address)) }
  /// The other addresses of the underlay's IP version, a witness's included.
  var otherAddresses: [String] {
    Set(topology.peers.map(\.address) + topology.otherNodes).compactMap(canonicalAddress)
      .filter { $0.contains(":") == topology.isOverIPv6 }.sorted()
  }
  private var underlay: String { topology.isOverIPv6 ? "ip6" : "ip" }

  /// The rules as one transaction: no packet sees half of it.
  var text: String { tables.map(\.text).joined() }

  var tables: [(name: String, text: String)] {
    [
      table(
        "inet", sets: Self.portCheckSets + Self.earlyAnswerSet,
        portCheckChains + earlyAnswerChains + segmentSizeChains + [
          chain("sources", "filter hook prerouting priority raw", sources),
          chain("input", "filter hook input priority filter - 1", input),
          chain("forward", "filter hook forward priority filter - 1", forward),
          chain("services", nil, portCheckTranslation + services),
          chain("published", nil, published),
          chain(
            "prerouting", "nat hook prerouting priority -101", toPublished + databaseTranslation + prerouting),
          chain(
            "output", "nat hook output priority -101",
            toPublished + ["ip daddr \(topology.serviceRange) goto services"]),
          chain("postrouting", "nat hook postrouting priority 99", postrouting),
        ]),
      table(
        "bridge",
        [
          chain("sources", "filter hook prerouting priority filter", bridgedSources),
          chain("forward", "filter hook forward priority filter", bridged),
        ]),
    ]
  }

  /// The MTU also limits TCP between the nodes' own addresses, such as replication. The kernel never raises an MSS.
  private var segmentSizeChains: [String] {
    let others = otherAddresses
    guard !others.isEmpty else { return [] }
    let clamp = clamp(to: "\(topology.settings.mtu + topology.overhead - (topology.isOverIPv6 ? 60 : 40))")
    return [
      chain(
        "from_nodes", "filter hook prerouting priority mangle", ["\(underlay) saddr \(list(others)) \(clamp)"]
      ),
      chain(
        "to_nodes", "filter hook postrouting priority mangle", ["\(underlay) daddr \(list(others)) \(clamp)"]),
    ]
  }

  private func clamp(to size: String) -> String { "tcp flags syn tcp option maxseg size set \(size)" }

  /// Only containers, other nodes and the host itself send into the range, each from its own addresses.
  private var sources: [String] {
    [
      "iifname \(bridge) ip saddr != \(topology.local.subnet) drop",
      "iifname \(bridge) ip saddr \(gateway) drop",
      "iifname \(tunnel) ip saddr != \(topology.range) drop",
      "iifname \(tunnel) ip daddr != \(topology.local.subnet) drop",
      "iifname { \(bridge), \(tunnel), \"lo\" } accept",
      "ip daddr \(topology.range) drop",
      "ip saddr \(topology.range) drop",
    ]
  }

  private var input: [String] {
    let port = topology.settings.port
    let peerPorts = ClusterNetwork.peerPorts
    // Within the range, only the resolver and the service addresses are translated to the node.
    let isolated = ["ct status & dnat == 0", "ct original ip daddr != \(topology.range)"].flatMap(isolation)
    // WireGuard cannot be bound to one of a node's addresses, and knows its peers by their keys. Its messages begin with
    // 1 to 4, which keeps a VXLAN device closed until it is replaced.
    let wireGuard = plan.isEncrypted ? ["udp dport \(port) iifname != \(bridge) @th,64,8 1-4 accept"] : []
    return isolated + databaseGates() + wireGuard + [
      "udp dport \(port) iifname != \(bridge) \(underlay) saddr \(nodes) \(underlay) daddr \(topology.local.address) accept",
      "udp dport \(port) drop",
      "iifname { \(bridge), \(tunnel), \"docker0\" } udp dport \(IngressPlan.guardPort) drop",
      "ip daddr \(gateway) ip saddr \(gateways) accept",
      "ip daddr \(gateway) tcp dport \(ClusterNetwork.proxyPort) ct status dnat accept",
      "ip daddr \(gateway) tcp dport \(ClusterNetwork.proxyPort)-\(peerPorts.upperBound) drop",
      // HAProxy listens at this port on all IPv4 addresses.
      "meta nfproto ipv4 tcp dport \(ClusterNetwork.proxyPort) drop",
    ]
  }

  /// Rejects the connections that isolated containers begin, open ones included, if they meet the condition.
  private func isolation(of condition: String) -> [String] {
    guard !plan.isolatedClients.isEmpty else { return [] }
    return ["ip saddr \(list(plan.isolatedClients)) ct direction original \(condition) reject"]
  }

  /// Rejects the connections that any container begins to a host that is not a node.
  private var outsideBlock: [String] {
    guard plan.blocksOutside else { return [] }
    let nodes =
      topology.isOverIPv6 ? "" : " ct original ip daddr != \(list([topology.local.address] + otherAddresses))"
    return ["iifname \(bridge) oifname != { \(bridge), \(tunnel) } ct direction original\(nodes) reject"]
  }

  private var forward: [String] {
    isolation(of: "ct original ip daddr != \(topology.range)") + outsideBlock + remoteDatabaseGates + [
      // Containers keep the MTU that Docker's bridge was made with.
      "iifname \(bridge) \(clamp(to: "\(topology.settings.mtu - 40)"))",
      "oifname \(bridge) \(clamp(to: "\(topology.settings.mtu - 40)"))",
      "oifname \(tunnel) \(clamp(to: "rt mtu"))",
      // Masqueraded, a container's packet would pass for one of this node's tunnel.
      "\(underlay) daddr \(nodes) udp dport \(topology.settings.port) drop",
      // Or for one of its guard's.
      "\(underlay) daddr \(list([topology.local.address] + otherAddresses)) udp dport \(IngressPlan.guardPort) drop",
      "oifname != { \(bridge), \(tunnel) } accept",
      "ct state established,related accept",
      "ct status dnat accept",
      "iifname \(tunnel) ip saddr \(gateways) accept",
      "ip saddr \(probes) tcp dport \(ClusterNetwork.probeTaskPort) accept",
    ] + segments + ["ip daddr \(topology.serviceRange) ct state new reject", "drop"]
  }

  /// The probe reaches every service address, so no container may use its address.
  private var bridgedSources: [String] {
    ["ip saddr \(probe) iifname != \"\(ClusterNetwork.probeDevice)\" drop"]
  }

  /// Containers of one node share a bridge, which the `inet` hooks see only where br_netfilter is on.
  private var bridged: [String] {
    let range = topology.range
    return ["ip saddr != \(range) ip daddr != \(range) accept"] + segments + ["ether type ip drop"]
  }

  private var segments: [String] { plan.segments.map { "ip saddr \(list($0)) ip daddr \(list($0)) accept" } }

  private var prerouting: [String] {
    [
      "iifname != \(bridge) accept",
      "ip daddr \(gateway) meta l4proto { tcp, udp } th dport 53 dnat ip to \(gateway):\(ClusterNetwork.resolverPort)",
      "ip daddr \(topology.serviceRange) ip saddr \(probe) goto services",
    ]
      + plan.services.filter { !$0.clients.isEmpty }.map {
        "ip daddr \($0.address) ip saddr \(list($0.clients)) goto services"
      }
  }

  private var services: [String] {
    [
      "meta l4proto tcp dnat ip to \(gateway):\(ClusterNetwork.proxyPort)",
      "icmp type echo-request dnat ip to \(gateway)",
    ]
      + plan.services.filter { !$0.datagramTargets.isEmpty }.map { service in
        "ip daddr \(service.address) meta l4proto udp dnat ip to \(roundRobin(service.datagramTargets))"
      }
  }

  /// No rule without such ports: it needs the module nft_fib_inet.
  private var toPublished: [String] {
    guard !plan.datagramPorts.isEmpty else { return [] }
    return [
      "ip daddr != { \(topology.range), 127.0.0.0/8 } meta l4proto udp fib daddr type local jump published"
    ]
  }

  private var published: [String] {
    plan.datagramPorts.filter { !$0.targets.isEmpty }.map { port in
      let targets = roundRobin(port.targets.map { "\($0.address) . \($0.port)" })
      let address = port.address.map { "ip daddr \($0) " } ?? ""
      return "\(address)udp dport \(port.published) ct mark set \(Self.mark) dnat ip to \(targets)"
    }
  }

  private var postrouting: [String] {
    [
      "ip saddr \(topology.local.subnet) ip daddr != \(topology.range) oifname != { \(bridge), \"lo\" } masquerade",
      // The answer has to come back through this node to be translated, also from the same bridge.
      "meta l4proto udp ct original ip daddr \(topology.serviceRange) snat ip to \(gateway)",
      "meta l4proto udp ct mark \(Self.mark) snat ip to \(gateway)",
      portCheckSource,
    ]
  }

  func roundRobin(_ targets: [some CustomStringConvertible]) -> String {
    "numgen inc mod \(targets.count) map " + list(targets.enumerated().map { "\($0) : \($1)" })
  }

  /// The commands for an empty set of the `inet` table that rules fill.
  static func dynamicSet(_ name: String, of type: String) -> String {
    "add set inet tercet \(name) { type \(type); flags dynamic, timeout; size 65535; }\n"
      + "flush set inet tercet \(name)\n"
  }

  func list(_ elements: [some CustomStringConvertible]) -> String {
    "{ " + elements.map(\.description).joined(separator: ", ") + " }"
  }

  func chain(_ name: String, _ type: String?, _ rules: [String]) -> String {
    let lines = (type.map { ["type \($0)"] } ?? []) + rules
    return "  chain \(name) {\n" + lines.map { "    \($0)\n" }.joined() + "  }\n"
  }

  private func table(_ family: String, sets: String = "", _ chains: [String]) -> (name: String, text: String)
  {
    let name = "\(family) tercet"
    return (name, "add table \(name)\nflush table \(name)\n\(sets)table \(name) {\n\(chains.joined())}\n")
  }
}
