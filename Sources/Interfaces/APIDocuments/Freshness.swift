/// The keys by which every document of a manager's view says how recent and complete it is.
package struct Freshness: Decodable, Sendable {
  var answeredBy: String
  var appliedIndex: UInt64
  /// Older managers omit it from the history.
  var isCurrent: Bool?
  var unconfirmedMilliseconds: Int
  /// Only in documents that rest on the nodes' reports.
  var unheard: [String]?

  /// A sentence for people if another manager may have a better answer.
  package var warning: String? {
    staleness
      ?? unheard.map {
        "\(answeredBy) does not hear \($0.joined(separator: " and ")): tasks, databases and caches there are unknown"
      }
  }

  /// Of two confirmed answers the more complete one is better, and of two stale ones the later.
  package func isBetter(than other: Freshness) -> Bool {
    switch (staleness, other.staleness) {
    case (nil, nil): (unheard ?? []).count < (other.unheard ?? []).count
    case (_?, _?): appliedIndex > other.appliedIndex
    case (let own, _): own == nil
    }
  }

  /// Older managers call an answer current at any age.
  private var staleness: String? {
    if let warning = ViewAge.warning(answeredBy, unconfirmedMilliseconds) { return warning }
    return isCurrent == false
      ? "\(answeredBy) could not confirm its state with a quorum: this may be old" : nil
  }
}

/// A document with the keys of `Freshness`.
package protocol ViewDocument {
  var answeredBy: String { get }
  var appliedIndex: UInt64 { get }
  var isCurrent: Bool { get }
  var unconfirmedMilliseconds: Int { get }
  var unheard: [String]? { get }
}

extension ViewDocument {
  package var unheard: [String]? { nil }

  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds, unheard: unheard)
  }
}

extension HistoryPage {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}
