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
}
