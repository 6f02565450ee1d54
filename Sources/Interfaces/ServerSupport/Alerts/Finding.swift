package import APIDocuments

/// A problem, as the alert that it would open.
package struct Finding: Hashable, Sendable {
  package var key: String
  package var kind: String
  package var summary: String
  /// The condition must last this long before the alert opens.
  package var holdMilliseconds: Int64
  package var severity = ProblemSeverity.warning
  package var nextStep: String?
  /// The key of its root cause.
  package var cause: String?
  /// Findings with the same topic are symptoms of one service, database, node or mistake.
  package var topic: String?
  /// Ordinary work explains it, such as a drain or a first start.
  package var isPlanned = false

  package init(_ key: String, _ kind: String, _ summary: String, holdMilliseconds: Int64 = 0) {
    self.key = key
    self.kind = kind
    self.summary = summary
    self.holdMilliseconds = holdMilliseconds
  }

  var isOutage: Bool { severity == .critical && !isPlanned }

  /// Whether it needs its own alert even if a related one is open. Receivers route by these kinds.
  var standsAlone: Bool {
    kind == "database_down" || cause == nil && ["node_lost", "failover"].contains(kind)
  }

  func isRelated(to other: Finding) -> Bool {
    cause ?? key == other.cause ?? other.key || topic != nil && topic == other.topic
  }
}
