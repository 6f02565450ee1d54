import Cluster

/// The addresses, routes and rules that carry out a plan on this host.
struct IngressLayout {
  typealias Binding = IngressRecord.Binding

  /// The record's claims are left to the driver, which knows what has succeeded.
  private(set) var record = IngressRecord()
  private(set) var rules = HandoverRules()
  private let host: HostInterfaces
  private let old: IngressRecord

  /// - Parameter hasLease: whether the node's state was confirmed a moment ago. A plan may have waited for
  ///   long.
  init(_ plan: IngressPlan, on host: HostInterfaces, after old: IngressRecord, hasLease: Bool) {
    self.host = host
    self.old = old
    record.cluster = plan.cluster
    record.node = plan.node
    record.peers = plan.peers
    for entry in plan.entries where entry.role != .standby {
      let mayTake = entry.mayTake && hasLease && obstacle(to: entry) == nil
      for (place, address) in entry.specification.interfaceAddresses.enumerated()
      where !entry.unprobed.contains(address) {
        let nextHop = entry.nextHops.dropFirst(place).first.flatMap { IPPrefix($0) }
        add(address, of: entry, mayTake: mayTake, nextHop: nextHop)
      }
    }
  }

  private mutating func add(
    _ address: IPPrefix, of entry: IngressPlan.Entry, mayTake: Bool, nextHop: IPPrefix?
  ) {
    let present = bindings(of: address)
    guard mayTake || !present.isEmpty else { return }
    let link = interface(for: address, of: entry)
    var device = HostInterfaces.loopback
    if entry.role == .holder, let link, mayTake || present.contains(where: { $0.device == link.name }) {
      device = link.name
      if let nextHop, link.canRelay(address, to: nextHop) { rules.relay(address, on: device, to: nextHop) }
    } else {
      rules.silence(address)
    }
    record.addresses.append(Binding(stack: entry.stack, address: address, device: device))
    guard let link, address.prefixLength < address.address.bitWidth, !link.isInNetwork(with: address) else {
      return
    }
    record.routes.append(Binding(stack: entry.stack, address: address.network, device: link.name))
  }

  /// Where the host has the address because of Tercet.
  private func bindings(of address: IPPrefix) -> [Binding] {
    old.addresses.filter { $0.address.address == address.address && $0.exists(on: host) }
  }

  func interface(for address: IPPrefix, of entry: IngressPlan.Entry) -> HostInterfaces
    .Interface?
  {
    if let name = entry.specification.interface { return host[name] }
    return host.interface(for: address, node: record.address(of: record.node))
  }

  /// An address of the entry that somebody else has configured.
  private func foreignAddress(of entry: IngressPlan.Entry) -> String? {
    for address in entry.specification.interfaceAddresses {
      let own = bindings(of: address).map(\.device)
      if let link = host.interfaces.first(where: { $0.has(address) && !own.contains($0.name) }) {
        return "\(address.host) is configured on \(link.name), and not by Tercet"
      }
    }
    return nil
  }

  private func obstacle(to entry: IngressPlan.Entry) -> String? {
    if let foreign = foreignAddress(of: entry) { return foreign }
    for address in entry.specification.interfaceAddresses {
      guard let link = interface(for: address, of: entry) else {
        return entry.specification.interface.map { "there is no interface \($0)" }
          ?? "no interface leads to \(address.network); name one in x-ingress"
      }
      guard link.isRunning else { return "\(link.name) is down, or has no carrier" }
      if address.isIPv6, lines(of: "/proc/sys/net/ipv6/conf/\(link.name)/disable_ipv6") != [["0"]] {
        return "IPv6 is turned off on \(link.name)"
      }
    }
    return nil
  }

  /// The host as it is, before this layout is carried out.
  func report(on entry: IngressPlan.Entry) -> IngressReport {
    let addresses = entry.specification.interfaceAddresses
    var report = IngressReport(stack: entry.stack, generation: entry.generation)
    report.obstacle = obstacle(to: entry)
    report.isInUse = foreignAddress(of: entry) != nil
    guard entry.role == .holder else { return report }
    report.isHeld = entry.addresses.allSatisfy { address in
      let link = interface(for: address, of: entry)?.name
      return bindings(of: address).contains { $0.device == link }
    }
    report.nextHops = addresses.map { address in
      let own = (interface(for: address, of: entry)?.addresses ?? []).first {
        $0.isIPv6 == address.isIPv6 && bindings(of: $0).isEmpty
      }
      // Linux answers ARP for any of its addresses on every link.
      return (own?.address ?? record.address(of: record.node))?.description ?? ""
    }
    return report
  }
}
