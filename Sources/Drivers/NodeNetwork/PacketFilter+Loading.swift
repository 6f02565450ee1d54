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

  func load() async throws(NetworkError) {
    try plan.topology.checkAddresses()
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
    _ = await Tool.iptables.succeeds(["-w", "5", "-D"] + dockerRule)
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
      modules: "nf_tables nft_chain_nat nft_nat nft_masq nft_ct nft_numgen nft_reject_inet", output: output)
  }
}
