import Raft

/// The invariants that involve only one node; the same as in `RaftInvariants`.
extension LocalNode {
  /// A violation if the message depends on state that is not durable yet.
  func prematurity(of message: Message) -> String? {
    let name = Invariant.durableBeforeSent.rawValue
    if durable.hardState.term < message.term {
      return "\(name): \(message.from) speaks in term \(message.term) with \(durable.hardState.term) on disk"
    }
    let vote: NodeID
    switch message.body {
    case .voteRequest: vote = message.from
    case .voteReply(granted: true): vote = message.to
    case .appendAccepted(let matched, _):
      let onDisk = durable.entries.first { $0.index == matched }?.term ?? 0
      guard matched > 0, onDisk != raft.termOfEntry(at: matched) else { return nil }
      return "\(name): \(message.from) acknowledges entry \(matched), which is not on its disk"
    default: return nil
    }
    guard durable.hardState != HardState(term: message.term, vote: vote) else { return nil }
    return "\(name): \(message.from) votes for \(vote) before that is on disk"
  }

  /// A violation if the node's state is inconsistent, or cannot follow from its previous state.
  func contradiction(since before: LocalNode) -> String? {
    let id = raft.id
    let old = before.raft
    if case .halted = raft.role { return nil }
    func broken(_ invariant: Invariant, _ text: String) -> String {
      "\(invariant.rawValue): \(id) \(text)"
    }
    let commit = raft.commitIndex
    let last = raft.lastPosition
    if raft.snapshotPosition.index > raft.appliedIndex || raft.appliedIndex > commit || commit > last.index
      || raft.durableIndex > last.index
    {
      return broken(.indicesInOrder, "has committed \(commit) of \(last.index)")
    }
    if raft.term < old.term || commit < old.commitIndex {
      return broken(.nothingGoesBack, "goes back to term \(raft.term), commit \(commit)")
    }
    if raft.isLeader, commit > old.commitIndex, raft.termOfEntry(at: commit) != raft.term {
      return broken(.ownTermCommit, "commits entry \(commit) of an earlier term by counting")
    }
    if raft.isLeader, old.isLeader, raft.term == old.term,
      raft.termOfEntry(at: old.lastPosition.index) != old.lastPosition.term
    {
      return broken(.leaderAppendOnly, "changes its log as the leader")
    }
    var store = durable
    for write in waiting { store.apply(write) }
    if store.hardState.term != raft.term || store.last != last.index
      || store.entries.last.map({ $0.term != last.term }) == true
    {
      return broken(.writesTellTheLog, "holds \(last) in term \(raft.term), which is not what it wrote")
    }
    return raft.brokenQueueBound.map { broken(.queueBounds, $0) }
  }
}

extension Restored {
  /// The index of the last entry.
  var last: Index { entries.last?.index ?? snapshot.position.index }

  /// A violation if a node that was just started from this store has lost part of it.
  func lostIn(_ raft: Raft) -> String? {
    guard raft.term != hardState.term || raft.lastPosition.index != last else { return nil }
    return "\(Invariant.nothingGoesBack.rawValue): \(raft.id) forgets what was durable at its start"
  }
}
