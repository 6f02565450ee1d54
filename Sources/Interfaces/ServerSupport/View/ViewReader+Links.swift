import Cluster
import Manager
import Timing

// Reports travel only directly, so the two ends of a cut know nothing of each other. A third manager's report tells
// such a cut from a dead node.

extension ViewReader {
  /// A manager reports twice in this time, and names a peer that was silent for as long.
  private static let heardWithin = Duration.seconds(1)
  /// When a node dies, another may miss it one report earlier than this manager does.
  private static let surelyRunsWithin = Duration.milliseconds(600)

  /// The managers that run, but of which this one has no fresh report; sorted. Nil if there are none.
  var unheard: [String]? {
    let names = state.nodes.keys.filter(isUnheard)
    return names.isEmpty ? nil : names
  }

  /// Whether only other managers hear the node. Its tasks, servers and caches are then unknown, not down.
  func isUnheard(_ node: String) -> Bool {
    node != view.node && freshReport(of: node) == nil && takesPart(node)
      && view.managers.contains { $0.name != view.node && missedPeers(of: $0.name)?.contains(node) == false }
  }

  /// The progress of work of which the node has reported nothing.
  func progress(onSilent node: String) -> String {
    isUnheard(node) ? "progress unknown" : "waiting for node \(node)"
  }

  /// One problem for each pair of running managers of which at least one does not hear the other.
  var linkProblems: [Problem] {
    let names = state.nodes.keys.filter(takesPart)
    return names.flatMap { one in
      names.filter { $0 > one }.compactMap { other in
        symptom(between: one, other).map {
          Problem(.linkCut, "the link between \(one) and \(other) is cut: \($0)", subject: other, node: one)
        }
      }
    }
  }

  private func symptom(between one: String, _ other: String) -> String? {
    let silent = [(one, other), (other, one)].filter { missedPeers(of: $0.0)?.contains($0.1) == true }
    guard let (listener, sender) = silent.first else { return nil }
    if silent.count == 2 { return "they do not hear each other" }
    let runs = isUnheard(sender) || missedPeers(of: sender, within: Self.surelyRunsWithin) != nil
    return runs ? "\(listener) does not hear \(sender)" : nil
  }

  /// The peers that the node misses, or nil if the manager is silent, or has only just started.
  private func missedPeers(of node: String, within limit: Duration = Self.heardWithin) -> [String]? {
    view.reports.first { $0.age < limit && $0.report.description.name == node }?.report.unheard
  }

  private func takesPart(_ node: String) -> Bool {
    view.managers.contains { $0.name == node && $0.diagnostic == nil }
  }
}
