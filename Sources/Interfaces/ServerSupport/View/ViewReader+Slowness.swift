import Cluster

extension ViewReader {
  /// The slowness that the nodes report.
  var slowness: [Problem] {
    var problems: [Problem] = []
    var lossyPeers: [String: Set<String>] = [:]
    for node in state.nodes.keys {
      for problem in freshReport(of: node)?.problems ?? [] where problem.code.isSlowness {
        if problem.code == .packetLoss, let peer = problem.subject {
          lossyPeers[node, default: []].insert(peer)
          lossyPeers[peer, default: []].insert(node)
        } else {
          problems.append(
            Problem(problem.code, "node \(node): \(problem.message)", subject: node, node: node))
        }
      }
    }
    return problems + Self.losses(between: lossyPeers)
  }

  /// A sender cannot tell at which end its packets are lost, so the node with the most lossy links is named.
  private static func losses(between peers: [String: Set<String>]) -> [Problem] {
    guard let (node, others) = peers.max(by: { ($0.value.count, $1.key) < ($1.value.count, $0.key) }),
      let other = others.first
    else { return [] }
    let names = others.sorted().joined(separator: ", ")
    let problem =
      others.count == 1
      ? Problem(
        .packetLoss, "the link between \(node) and \(other) loses packets", subject: other, node: node)
      : Problem(.packetLoss, "node \(node): its links to \(names) lose packets", subject: node, node: node)
    return [problem] + losses(between: peers.filter { $0.key != node }.mapValues { $0.subtracting([node]) })
  }
}

extension ProblemCode {
  var isSlowness: Bool { self == .packetLoss || self == .nodeStarved || self == .diskSlow }
}
