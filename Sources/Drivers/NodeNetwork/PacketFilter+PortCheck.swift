import Cluster

// Refusing connections to a service address while no task listens on their port.
//
// The kernel would accept any connection for HAProxy. So the first SYN for a port goes to a task instead, in a
// conntrack zone of its own. The task's reset is the client's refusal. Its SYN-ACK marks the port as listening,
// and reaches the client with a wrong acknowledgement number, upon which Linux repeats the SYN after two ticks.
// That one goes to HAProxy. The task's handshake never completes, so its application sees nothing.
extension PacketFilter {
  /// The conntrack zones of the check of the first task, and of the others after its refusal.
  private static let firstZone = ClusterNetwork.proxyPort
  private static let secondZone = ClusterNetwork.proxyPort + 1
  private static let zones = "{ \(firstZone), \(secondZone) }"

  /// Sets of service addresses with a port. A new plan empties them: their tasks may be gone.
  ///
  /// - `listening`: connections pass without a check.
  /// - `served`: a client has received data since the last connection began, which spares the next its check.
  /// - `asked`: a check has no answer yet. `just_asked`: it is too early for one.
  /// - `refused_once`: the first of several tasks has refused.
  static let portCheckSets = ["listening", "served", "asked", "just_asked", "refused_once"].map {
    dynamicSet($0, of: "ipv4_addr . inet_service")
  }.joined()

  var portCheckChains: [String] {
    let syn = "ip daddr \(topology.serviceRange) tcp flags & (syn | ack | rst) == syn goto port_check"
    return [
      chain("port_check", nil, portCheck),
      chain("port_answer", nil, portAnswer),
      chain("proxied_data", "filter hook output priority mangle", proxiedData),
      // A task that has left the bridge counts as silent.
      chain(
        "port_errors", "filter hook output priority mangle",
        ["meta l4proto icmp ct original zone \(Self.zones) drop"]),
      chain("container_syn", "filter hook prerouting priority raw + 1", ["iifname \(bridge) \(syn)"]),
      chain("host_syn", "filter hook output priority raw + 1", [syn]),
      chain(
        "port_answers", "filter hook prerouting priority mangle",
        ["ct direction reply ct original zone \(Self.zones) goto port_answer"]),
    ]
  }

  /// The first rules of the chain `services`.
  var portCheckTranslation: [String] {
    let first = checks.compactMap { address, check in check.targets.first.map { "\(address) : \($0)" } }
    guard !first.isEmpty else { return [] }
    let others = checks.filter { $0.check.targets.count > 1 }.map { address, check in
      "ct original zone \(Self.secondZone) ip daddr \(address) "
        + "dnat ip to \(roundRobin(Array(check.targets.dropFirst())))"
    }
    return ["ct original zone \(Self.firstZone) dnat ip to ip daddr map \(list(first))"] + others
  }

  /// The answer has to come back through this node.
  var portCheckSource: String { "ct original zone \(Self.zones) snat ip to \(gateway)" }

  private var checks: [(address: IPAddress, check: NetworkPlan.PortCheck)] {
    plan.services.compactMap { service in service.portCheck.map { (address: service.address, check: $0) } }
  }

  /// A rule for the list of service addresses whose check meets a condition; none if the list is empty.
  private func rule(where condition: (NetworkPlan.PortCheck) -> Bool, _ text: (String) -> String) -> [String]
  {
    let addresses = checks.filter { condition($0.check) }.map { $0.address }
    return addresses.isEmpty ? [] : [text(list(addresses))]
  }

  private var portCheck: [String] {
    let port = "ip daddr . tcp dport"
    let ask = "update @just_asked { \(port) timeout 200ms } ct original zone set \(Self.firstZone) accept"
    let partial = plan.partialPorts.map { "\($0.address) . \($0.port)" }
    var rules = partial.isEmpty ? [] : ["\(port) \(list(partial)) accept"]
    rules += rule(where: { $0.targets.isEmpty }, { "ip daddr \($0) reject with tcp reset" })
    let others = rule(where: { !$0.targets.isEmpty }, { "ip daddr != \($0) accept" })
    guard !others.isEmpty else { return rules }
    rules += others
    rules += [
      "\(port) @listening accept",
      "\(port) @served delete @served { \(port) } update @listening { \(port) timeout 2s } accept",
      "\(port) @refused_once ct original zone set \(Self.secondZone) accept",
      "\(port) @just_asked ct original zone set \(Self.firstZone) accept",
    ]
    rules += rule(where: { $0.refusesSilence }, { "ip daddr \($0) \(port) @asked reject with tcp reset" })
    rules += rule(
      where: { $0.refusesSilence }, { "ip daddr \($0) update @asked { \(port) timeout 3s } \(ask)" })
    // The task is silent, but HAProxy may know of another.
    rules += ["\(port) @asked accept", "update @asked { \(port) timeout 1m } \(ask)"]
    return rules
  }

  /// HAProxy's own 503, with the usual TCP header of 32 bytes, is no sign of a listening task.
  private var proxiedData: [String] {
    let data = "ip saddr \(gateway) tcp sport \(ClusterNetwork.proxyPort) tcp flags & psh == psh"
    return [
      "\(data) @th,328,24 0x353033 accept",
      "\(data) update @served { ct original ip daddr . ct original proto-dst timeout 1h }",
    ]
  }

  private var portAnswer: [String] {
    let port = "ct original ip daddr . tcp sport"
    let reset = "tcp flags & rst == rst"
    var rules = [
      "meta l4proto != tcp drop",
      // Ends the task's half-open connection when it repeats its SYN-ACK.
      "meta l4proto tcp ct mark \(Self.mark) reject with tcp reset",
      "delete @asked { \(port) }",
    ]
    rules += rule(
      where: { $0.targets.count > 1 },
      {
        "\(reset) ct original zone \(Self.firstZone) ct original ip daddr \($0) "
          + "update @refused_once { \(port) timeout 3s } drop"
      })
    rules += [
      "\(reset) accept",
      "ct original zone \(Self.firstZone) update @listening { \(port) timeout 5s }",
      // Such a check takes two seconds.
      "ct original zone \(Self.secondZone) update @listening { \(port) timeout 1m }",
      "ct mark set \(Self.mark) tcp ackseq set 0",
    ]
    return rules
  }

  /// Lets a container be the target of its own translated packets, which br_netfilter keeps on the bridge.
  ///
  /// Errors are dropped: a container may end at any time.
  static func enableHairpin() async {
    let ports: [HostNetwork.BridgePort] = (try? await Tool.bridge.query("-details", "link", "show")) ?? []
    let names = ports.filter { $0.master == ClusterNetwork.bridgeDevice && $0.hairpin == false }
      .compactMap(\.ifname)
    guard !names.isEmpty else { return }
    _ = try? await Tool.bridge.run(
      ["-force", "-batch", "-"], input: names.map { "link set dev \($0) hairpin on\n" }.joined())
  }
}
