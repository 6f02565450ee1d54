import Cluster

/// The nftables rules that carry established connections through a planned move.
///
/// Visitors' packets arrive at the new holder, which passes those of connections that it does not know to the
/// former holder. That one answers the visitors directly, and keeps quiet about the address on the link.
struct HandoverRules: Equatable, Sendable {
  static let name = "tercet-ingress"
  private var ipv4: [String] = []
  private var ipv6: [String] = []
  private var quiet: [String] = []

  mutating func relay(_ address: IPPrefix, on device: String, to nextHop: IPPrefix) {
    guard address.isIPv6 == nextHop.isIPv6 else { return }
    let rule =
      "daddr \(address.host) iifname \"\(device)\" tcp flags & syn == 0 ct state new,invalid "
      + "dup to \(nextHop.host) device \"\(device)\" drop"
    if address.isIPv6 { ipv6.append("ip6 " + rule) } else { ipv4.append("ip " + rule) }
  }

  /// IPv6 needs no rule: a link does not see an address of the loopback interface.
  mutating func silence(_ address: IPPrefix) {
    if !address.isIPv6 { quiet.append(address.host) }
  }

  /// Those that need a table.
  var families: [String] {
    [("ip", ipv4), ("ip6", ipv6), ("arp", quiet)].filter { !$0.1.isEmpty }.map { $0.0 }
  }

  /// One transaction.
  func text(replacing old: [String]) -> String {
    var text = ""
    for family in old { text += "add table \(family) \(Self.name)\ndelete table \(family) \(Self.name)\n" }
    func chain(_ family: String, _ hook: String, _ rules: [String]) {
      guard !rules.isEmpty else { return }
      let table = "\(family) \(Self.name)"
      text += "add table \(table)\nadd chain \(table) \(hook) { type filter hook \(hook) priority -150; }\n"
      for rule in rules { text += "add rule \(table) \(hook) \(rule)\n" }
    }
    chain("ip", "prerouting", ipv4)
    chain("ip6", "prerouting", ipv6)
    chain("arp", "input", quiet.map { "arp operation request arp daddr ip \($0) drop" })
    // The kernel would ask for a visitor's hardware address in the name of the ingress, and so win it back.
    chain("arp", "output", quiet.map { "arp saddr ip \($0) arp saddr ip set 0.0.0.0" })
    return text
  }
}
