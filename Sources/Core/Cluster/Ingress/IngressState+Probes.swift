// An address is probed once, before any node has it, so every answer is another machine's and a failover waits
// for nothing. From then on its holder watches the link.

extension IngressState {
  /// The addresses that no node may take yet.
  public var addressesToProbe: [IPPrefix] {
    guard holder == nil || !unprobedAddresses.isEmpty else { return [] }
    return specification.interfaceAddresses.filter { holder == nil || unprobedAddresses.contains($0.host) }
  }

  mutating func noteUnprobed(after old: IngressState) {
    let probed = old.specification.interfaceAddresses.map(\.host).filter {
      !old.unprobedAddresses.contains($0)
    }
    unprobedAddresses =
      holder == nil ? [] : specification.interfaceAddresses.map(\.host).filter { !probed.contains($0) }
  }
}

extension PlanningState {
  /// Other nodes, such as a witness, may be on another network.
  public func mayHold(_ node: String, ingressOf stack: String) -> Bool {
    ingresses[stack]?.holder == node || ingressNodes(ofStack: stack).contains { $0.name == node }
  }
}

extension State {
  /// The conflicts in a node's report that still count. Once an address may be taken, only its holder can tell
  /// another machine from the cluster's own.
  public func conflicts(in seen: IngressReport, of node: String) -> [IngressReport.Conflict] {
    guard !seen.conflicts.isEmpty, let ingress = ingresses[seen.stack], seen.generation == ingress.generation,
      mayHold(node, ingressOf: seen.stack)
    else { return [] }
    let watched = node == ingress.holder ? ingress.specification.interfaceAddresses : ingress.addressesToProbe
    return watched.compactMap { address in seen.conflicts.first { $0.address == address.host } }
  }
}
