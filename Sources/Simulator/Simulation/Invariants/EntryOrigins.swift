import Raft

/// Every entry ever written, by index and term. Its payload and its predecessor's term must be the same on
/// all nodes. By induction, logs that agree on an entry agree on all before it (Log Matching, 5.3).
struct EntryOrigins: Sendable {
  private struct Origin: Equatable, Sendable {
    let term: Term
    let previousTerm: Term
    let payload: Payload
  }
  /// The latest entry for each index; index 1 is at position 0.
  private var latest: [Origin?] = []
  /// Entries of other terms.
  private var others: [Position: Origin] = [:]

  /// Returns false if a different entry was written earlier with the same index and term.
  mutating func add(_ entry: Entry, after previousTerm: Term) -> Bool {
    while Index(latest.count) < entry.index { latest.append(nil) }
    let slot = Int(entry.index) - 1
    let origin = Origin(term: entry.term, previousTerm: previousTerm, payload: entry.payload)
    guard let known = latest[slot] else {
      latest[slot] = origin
      return true
    }
    if known.term == entry.term { return known == origin }
    if let known = others[entry.position] { return known == origin }
    others[Position(index: entry.index, term: known.term)] = known
    others[entry.position] = origin
    latest[slot] = origin
    return true
  }
}
