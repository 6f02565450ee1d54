import Cluster

/// The hosts that one node's HAProxy has loaded, and the faults that keep it from loading the others.
struct RouteLoading {
  let node: String
  private let digests: Set<UInt64>
  private var refusals: [RoutedHost.Source: FailureText] = [:]
  /// This fault concerns all hosts.
  private let fault: FailureText?

  init(on node: Node, _ report: Report, in state: State) {
    self.node = node.name
    digests = Set(report.routes)
    // While Docker does not answer, a node keeps the routes that it has.
    let problem =
      report.problems.first { $0.code == .balancerFailed }
      ?? report.problems.first { $0.code == .dockerUnavailable }
    if let problem {
      fault = "node \(node.name): \(problem.message)"
    } else {
      fault = node.health == .lost ? "node \(node.name) is lost" : nil
    }
    // A refusal names only one of the hosts that share the certificate.
    let refused = report.problems.filter { $0.code == .certificateRefused }
    guard !refused.isEmpty else { return }
    let messages = Dictionary(refused.map { ($0.subject, $0.message) }) { first, _ in first }
    for host in state.certificates.routedHosts(of: state.services) {
      if let message = messages[host.host] { refusals[host.source] = message }
    }
  }

  /// - Parameter digest: is nil while the host has no certificate.
  func hasLoaded(_ digest: UInt64?) -> Bool { digest.map(digests.contains) ?? false }

  /// Why the node cannot load the host; nil if it only needs time.
  func obstacle(to host: RoutedHost) -> FailureText? { refusals[host.source] ?? fault }
}
