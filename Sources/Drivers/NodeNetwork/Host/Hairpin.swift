/// Lets a node behind 1:1 NAT, and its containers, reach its own advertised address. Few routers send such packets back.
public struct Hairpin: Sendable {
  private static let table = "inet tercet_hairpin"
  private let text: String

  /// Nil without NAT. Both are IP addresses of one version.
  public init?(advertised: String, bound: String) {
    guard let advertised = canonicalAddress(advertised), let bound = canonicalAddress(bound),
      advertised != bound
    else { return nil }
    let family = bound.contains(":") ? "ip6" : "ip"
    let chains = ["prerouting", "output"].map { hook in
      """
        chain \(hook) {
          type nat hook \(hook) priority -102
          \(family) daddr \(advertised) dnat \(family) to \(bound)
        }

      """
    }
    text = "table \(Self.table) {\n\(chains.joined())}\n"
  }

  var requirement: HostRequirement {
    .table(Self.table, rules: HostSnapshot.ruleCounts(in: text.split(separator: "\n")))
  }

  /// Replaces the table of an earlier process; nil removes it. A failure shows in `requirement`.
  static func load(_ hairpin: Hairpin?) async {
    let removal = "add table \(table)\ndelete table \(table)\n"
    _ = try? await Tool.nft.run(["-f", "-"], input: removal + (hairpin?.text ?? ""))
  }

  /// The node needs it without any plan, so the reconciler is not asked.
  func restore() async {
    if (try? await requirement.fault(on: HostSnapshot())) != nil { await Self.load(self) }
  }
}
