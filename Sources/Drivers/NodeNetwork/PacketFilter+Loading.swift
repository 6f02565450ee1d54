import Cluster

extension PacketFilter {
  /// Docker drops forwarded packets for its bridges unless this chain accepts them. Our own table still filters.
  private static let dockerRule = [
    "DOCKER-USER", "-i", ClusterNetwork.tunnelDevice, "-o", ClusterNetwork.bridgeDevice, "-j", "ACCEPT",
  ]

  /// From version 28 on, Docker appends a rule to this chain of the raw table for each container, which drops packets
  /// from other interfaces. Its option `trusted_host_interfaces` does not reach a bridge that an older version made.
  private static let rawRule = ["PREROUTING", "-i", ClusterNetwork.tunnelDevice, "-j", "ACCEPT"]
  private static let rawTable = ["-w", "5", "-t", "raw"]

  /// Published UDP ports are forwarded between interfaces that Docker does not know.
  private static let datagramRule = [
    "DOCKER-USER", "-p", "udp", "-m", "connmark", "--mark", "\(mark)", "-j", "ACCEPT",
  ]

  func load() async throws(NetworkError) {
    try plan.topology.checkAddresses()
    if !plan.tasks.isEmpty { await Self.enableHairpin() }
    do {
      try await Tool.nft.run(["-f", "-"], input: text)
    } catch {
      throw error.namingMissingNftables
    }
  }

  static func openDockerChain() async throws(NetworkError) {
    if await !isRawTableOpen() {
      _ = await Tool.iptables.succeeds(rawTable + ["-D"] + rawRule)
      try await Tool.iptables.run(rawTable + ["-I"] + rawRule)
    }
    guard await !Tool.iptables.succeeds(["-w", "5", "-C"] + dockerRule) else { return }
    // It exists already unless Docker starts later.
    _ = await Tool.iptables.succeeds(["-w", "5", "-N", "DOCKER-USER"])
    try await Tool.iptables.run(["-w", "5", "-I"] + dockerRule)
  }

  func openDockerChainForDatagrams() async throws(NetworkError) {
    guard await !forwardsDatagrams() else { return }
    try await Tool.iptables.run(["-w", "5", "-I"] + Self.datagramRule)
  }

  /// True also if the plan has no published UDP port.
  func forwardsDatagrams() async -> Bool {
    if plan.datagramPorts.isEmpty { return true }
    return await Tool.iptables.succeeds(["-w", "5", "-C"] + Self.datagramRule)
  }

  /// Whether the tunnel's rule precedes Docker's. A kernel without the raw table has neither.
  private static func isRawTableOpen() async -> Bool {
    guard let rules = try? await Tool.iptables.run(rawTable + ["-S", "PREROUTING"]) else { return true }
    return rules.split(separator: "\n").prefix { !$0.contains("! -i \(ClusterNetwork.bridgeDevice) ") }
      .contains { $0 == "-A " + rawRule.joined(separator: " ") }
  }

  static func isLoaded() async -> Bool {
    guard let tables = try? await Tool.nft.run(["list", "tables"]).split(separator: "\n"),
      tables.contains("table inet tercet"), tables.contains("table bridge tercet"), await isRawTableOpen()
    else { return false }
    return await Tool.iptables.succeeds(["-w", "5", "-C"] + dockerRule)
  }

  /// Any part may never have been set up.
  static func remove() async {
    for family in ["inet", "bridge"] { _ = await Tool.nft.succeeds(["delete", "table", family, "tercet"]) }
    for rule in [dockerRule, datagramRule] { _ = await Tool.iptables.succeeds(["-w", "5", "-D"] + rule) }
    _ = await Tool.iptables.succeeds(rawTable + ["-D"] + rawRule)
  }

  /// A client that keeps sending from one port would stay with a task that is gone.
  func forgetDatagramFlows(since old: NetworkPlan) async {
    for service in old.services {
      let targets = plan.services.first { $0.address == service.address }?.datagramTargets ?? []
      for gone in service.datagramTargets where !targets.contains(gone) {
        // It also fails when there was no such flow.
        _ = await Tool.conntrack.succeeds([
          "-D", "-p", "udp", "--orig-dst", "\(service.address)", "--reply-src", "\(gone)",
        ])
      }
    }
    for port in old.datagramPorts {
      let targets = plan.datagramPorts.first { $0.published == port.published }?.targets ?? []
      for gone in port.targets where !targets.contains(gone) {
        await forgetFlows(to: port.published, answeredBy: "\(gone.address)")
      }
    }
    // Flows that began without a task end at the node itself.
    for port in plan.datagramPorts where !port.targets.isEmpty {
      let before = old.datagramPorts.first { $0.published == port.published }?.targets ?? []
      if before.isEmpty { await forgetFlows(to: port.published, answeredBy: topology.local.address) }
    }
  }

  private func forgetFlows(to port: Int, answeredBy address: String) async {
    _ = await Tool.conntrack.succeeds([
      "-D", "-p", "udp", "--orig-port-dst", "\(port)", "--reply-src", address,
    ])
  }
}

extension NetworkError {
  /// A failure of `nft`, with the remedy if its output means that the kernel lacks a module.
  package var namingMissingNftables: NetworkError {
    guard case .programFailed(_, let output) = self,
      output.contains("not supported") || output.contains("No such file")
    else { return self }
    return .kernelLacks(
      "a part of nftables",
      modules: "nf_tables nft_chain_nat nft_nat nft_masq nft_ct nft_numgen nft_reject_inet nft_fib_inet",
      output: output)
  }
}
