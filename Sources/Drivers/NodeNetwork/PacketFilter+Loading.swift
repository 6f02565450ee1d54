import Cluster

extension PacketFilter {
  private var exceptions: [DockerException] {
    [.raw, .tunnel] + (plan.datagramPorts.isEmpty ? [] : [.datagrams])
  }

  var requirements: [HostRequirement] {
    tables.map { .table($0.name, rules: HostSnapshot.ruleCounts(in: $0.text.split(separator: "\n"))) }
      + exceptions.map { .dockerException($0) }
  }

  /// Returns the rules that are now in force.
  ///
  /// - Parameters:
  ///   - loaded: the rules in force, which are not loaded again.
  ///   - isReplacing: also drops the chains and policies that another program has put into the tables.
  func load(over loaded: String? = nil, isReplacing: Bool = false) async throws(NetworkError) -> String {
    try plan.topology.checkAddresses()
    let rules = text
    guard rules != loaded else { return rules }
    if !plan.tasks.isEmpty { await Self.enableHairpin() }
    let removal = isReplacing ? tables.map { "add table \($0.name)\ndelete table \($0.name)\n" }.joined() : ""
    do {
      try await Tool.nft.run(["-f", "-"], input: removal + rules)
      return rules
    } catch {
      throw error.namingMissingNftables
    }
  }

  func openDockerChains() async throws(NetworkError) {
    let host = HostSnapshot()
    for exception in exceptions {
      if await !exception.isInForce(on: host) { try await exception.insert() }
    }
  }

  /// Any part may never have been set up.
  static func remove() async {
    for family in ["inet", "bridge"] { _ = await Tool.nft.succeeds(["delete", "table", family, "tercet"]) }
    for exception in DockerException.allCases { await exception.remove() }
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
