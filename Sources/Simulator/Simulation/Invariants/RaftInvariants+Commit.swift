import Raft

/// Checks of the commit index.
extension RaftInvariants {
  /// A node's commit index has changed. Its log must hold the newly committed entries.
  mutating func commitMoved(to new: Index, at slot: Int) {
    let node = known[slot].id
    let old = known[slot].commit
    known[slot].commit = new
    guard new > old else {
      fail(.nothingGoesBack, "\(node) goes back from commit \(old) to \(new)", [node], new)
      return
    }
    for index in old + 1...new {
      guard let term = known[slot].submitted.term(at: index) else { continue }
      if index == committedIndex + 1 {
        committed.append(term)
      } else if index <= committedIndex, committed[Int(index) - 1] != term {
        fail(
          .committedImmutable,
          "\(node) commits entry \(index) of term \(term), but that of term \(committed[Int(index) - 1]) is "
            + "committed there", [node], index)
      }
    }
    if new > committedIndex {
      fail(.committedImmutable, "\(node) knows the commit \(new), which nobody made", [node], new)
    } else if new > (commitTerms.last?.index ?? 0) {
      firstCommitted(new, at: slot)
    }
  }

  /// A node is the first to know that an entry is committed.
  private mutating func firstCommitted(_ index: Index, at slot: Int) {
    let node = known[slot].id
    let term = known[slot].submitted.hardState.term
    let entry = Position(index: index, term: committed[Int(index) - 1])
    if known[slot].isLeader, known[slot].term == term, entry.term != term {
      fail(
        .ownTermCommit, "\(node) commits entry \(index) of term \(entry.term) by counting in term \(term)",
        [node], index, term: term)
    }
    let holds = known.holders(of: entry) + lost.holders(of: entry)
    if !known[slot].membershipsOfStep.contains(where: { $0.isQuorum(holds) }) {
      fail(
        .durableQuorum,
        "\(node) commits entry \(index) of term \(entry.term), which is on the disks of \(holds)",
        [node], index, term: term)
    }
    commitTerms.removeAll { $0.term == term }
    commitTerms.append(Position(index: index, term: term))
    for other in known.indices where known[other].isLeader && known[other].term > term {
      checkCompleteness(at: other, term: known[other].term)
    }
  }
}

extension [RaftInvariants.Known] {
  /// The nodes that have the entry on disk.
  fileprivate func holders(of entry: Position) -> [NodeID] {
    indices.compactMap { self[$0].durable.holds(entry) ? self[$0].id : nil }
  }
}

extension RaftInvariants.Known {
  /// The memberships in force during the last step: a commit under one membership may let the leader begin
  /// the next in the same step.
  fileprivate var membershipsOfStep: [Membership] {
    guard let first = newMemberships.first else { return [submitted.membership] }
    let before = submitted.memberships.last { $0.index < first }
    let since = submitted.memberships.filter { $0.index >= first }
    return ([before].compactMap(\.self) + since).map(\.membership)
  }
}

extension Membership {
  /// Whether these nodes are a majority of the voters and, during a joint change, one of the outgoing voters.
  /// The checker counts for itself: Raft's own counting may be what is wrong.
  func isQuorum(_ nodes: [NodeID]) -> Bool {
    [voters, outgoing].allSatisfy { $0.isEmpty || 2 * $0.count(where: nodes.contains) > $0.count }
  }
}
