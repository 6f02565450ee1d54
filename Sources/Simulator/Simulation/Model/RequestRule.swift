import Cluster
import Raft
import WireFormat

/// Checks that a request is applied once: if it appears in the log again, the state answers with its first
/// index.
struct RequestRule: Sendable {
  /// The requests of entries that were written anywhere. Looked up, never iterated.
  private var requests: [Position: RequestID] = [:]
  private var firstIndices: [RequestID: Index] = [:]

  mutating func wrote(_ proposal: Proposal, at position: Position) {
    if !proposal.isShared { requests[position] = proposal.request }
  }

  /// Forgets the requests applied after an index, whose entries are lost.
  mutating func forget(after index: Index) { firstIndices = firstIndices.filter { $0.value <= index } }

  /// The entry at a position was applied for the first time on any node, giving this state.
  mutating func applied(_ position: Position, _ state: State) -> String? {
    guard let request = requests[position] else { return nil }
    let first = firstIndices[request] ?? position.index
    firstIndices[request] = first
    // None if it has been forgotten in favour of newer ones.
    guard let answer = state.requests[request], answer.index != first else { return nil }
    return "the request of entry \(first) counts again at \(answer.index)"
  }
}
