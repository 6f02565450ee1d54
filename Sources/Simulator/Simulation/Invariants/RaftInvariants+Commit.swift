import Raft

/// Checks of the commit index.
extension RaftInvariants {
  /// A node's commit index has changed. Its log must hold the newly committed entries.
  mutating func commitMoved(to new: Index, at slot: Int) {
    let (node, old) = (known[slot].id, known[slot].commit)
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
    let (node, term) = (known[slot].id, known[slot].submitted.hardState.term)
    let entry = Position(index: index, term: committed[Int(index) - 1])
    if known[slot].isLeader, known[slot].term == term, entry.term != term {
      fail(
        .ownTermCommit, "\(node) commits entry \(index) of term \(entry.term) by counting in term \(term)",
        [node], index, term: term)
    }
    var holds = known.holders(of: entry)
    if !lost.isEmpty { holds += lost.holders(of: entry) }
    if !known[slot].hadQuorumInStep(holds) {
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
    var holders: [NodeID] = []
    holders.reserveCapacity(count)
    for place in indices where self[place].durable.holds(entry) { holders.append(self[place].id) }
    return holders
  }
}

extension RaftInvariants.Known {
  /// Whether the nodes are a quorum of any membership in force during the last step: a commit under one membership
  /// may let the leader begin the next in the same step.
  fileprivate func hadQuorumInStep(_ nodes: [NodeID]) -> Bool {
    guard let first = newMemberships.first else { return submitted.membership.isQuorum(nodes) }
    let before = submitted.memberships.last { $0.index < first }
    let since = submitted.memberships.filter { $0.index >= first }
    return ([before].compactMap(\.self) + since).contains { $0.membership.isQuorum(nodes) }
  }
}

extension Membership {
  /// Whether these nodes are a majority of the voters and, during a joint change, one of the outgoing voters.
  /// The checker counts for itself: Raft's own counting may be what is wrong.
  func isQuorum(_ nodes: [NodeID]) -> Bool {
    func hasMajority(of members: [NodeID]) -> Bool {
      members.isEmpty || 2 * members.count(where: nodes.contains) > members.count
    }
    return hasMajority(of: voters) && hasMajority(of: outgoing)
  }
}
