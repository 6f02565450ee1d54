/// The keys by which every document of a manager's view says how recent it is.
package struct Freshness: Decodable, Sendable {
  var answeredBy: String
  package var appliedIndex: UInt64
  /// Older managers omit it from the history.
  var isCurrent: Bool?
  var unconfirmedMilliseconds: Int

  /// A sentence for people if the answer may be stale. Older managers call an answer current at any age.
  package var warning: String? {
    if let warning = ViewAge.warning(answeredBy, unconfirmedMilliseconds) { return warning }
    return isCurrent == false
      ? "\(answeredBy) could not confirm its state with a quorum: this may be old" : nil
  }
}

extension ClusterStatus {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}

extension ServiceList {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}

extension NodeList {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}

extension HistoryPage {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}

extension DatabaseHistory {
  package var freshness: Freshness {
    Freshness(
      answeredBy: answeredBy, appliedIndex: appliedIndex, isCurrent: isCurrent,
      unconfirmedMilliseconds: unconfirmedMilliseconds)
  }
}
