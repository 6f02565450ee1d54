// The status and `tercet deploy` judge a service's responses by the same rules.

extension [NodeMonitoring] {
  /// Fewer errors may be one visitor's broken link.
  private static let minimumErrors: UInt64 = 5
  /// A node whose last response is this much older than another's says nothing about the present.
  private static let outdatedMilliseconds: Int64 = 15_000

  /// Such as "9 of its last 10 responses were errors (5xx)"; nil unless most were.
  package func errors(of service: String) -> String? {
    let all = flatMap { $0.responses ?? [] }.filter { $0.service == service }
    guard let newest = all.map(\.ageMilliseconds).min() else { return nil }
    let recent = all.filter { $0.ageMilliseconds &- newest <= Self.outdatedMilliseconds }
    let errors = recent.map(\.errors).reduce(0, &+)
    let count = recent.map(\.count).reduce(0, &+)
    guard errors >= Self.minimumErrors, errors > count / 2 else { return nil }
    return "\(errors) of its last \(count) responses were errors (5xx)"
  }

  /// Such as "https://example.org/ fails through a, b: status 500"; nil if every node gets its routes' pages.
  package func failingRoute(of service: String) -> String? {
    let failing = flatMap { node in
      node.probes.filter { $0.service == service && $0.isRoute == true && $0.failure != nil && !$0.isNew }
        .map { (node: node.node, probe: $0) }
    }
    guard let first = failing.first?.probe else { return nil }
    let nodes = failing.filter { $0.probe.url == first.url }.map(\.node).sorted().joined(separator: ", ")
    return "\(first.url) fails through \(nodes): \(first.failure ?? "")"
  }
}
