public import Raft

/// An invariant violation: which invariant, where, and what was observed.
public struct Violation: Hashable, Sendable, CustomStringConvertible {
  public let invariant: Invariant
  /// One sentence that describes it.
  public let text: String
  /// The node at which it was seen, and the other one if there is one.
  public let nodes: [NodeID]
  /// The entry concerned, if it is about one.
  public let index: Index?
  public let term: Term?

  public var description: String { "\(invariant.rawValue): \(text)" }

  /// Equal for two violations that say the same of other machines, tasks or times: the invariant, and the words of the
  /// text's first clause that have no digit.
  public var kind: String {
    let clause = text.split(separator: "; ").first?.split(separator: ", ").first ?? ""
    let words = clause.split(separator: " ").filter { !$0.contains(where: \.isNumber) }
    return ([invariant.rawValue + ":"] + words.map(String.init)).joined(separator: " ")
  }
}
