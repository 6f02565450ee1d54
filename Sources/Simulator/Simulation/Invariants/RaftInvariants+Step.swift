public import Raft

/// Checks of a node's state after a step.
extension RaftInvariants {
  /// A node has finished a step; its writes and messages must have been reported already.
  public mutating func stepped(_ raft: Raft) {
    guard let slot = slot(raft.id) else { return }
    let isLeader = raft.isLeader
    if !isLeader, case .halted = raft.role { return }
    checkOrder(raft, at: slot)
    if let broken = raft.brokenQueueBound { fail(.queueBounds, "\(raft.id) \(broken)", [raft.id]) }
    if isLeader { checkLeader(raft, at: slot) }
    if raft.term < known[slot].term {
      fail(.nothingGoesBack, "\(raft.id) goes back to term \(raft.term)", [raft.id], term: raft.term)
    }
    if raft.commitIndex != known[slot].commit { commitMoved(to: raft.commitIndex, at: slot) }
    known[slot].term = raft.term
    known[slot].isLeader = isLeader
    known[slot].removed = false
    if known[slot].membershipsChanged { checkMembership(raft, at: slot) }
  }

  private mutating func checkOrder(_ raft: Raft, at slot: Int) {
    let compacted = raft.compactedPosition.index
    let snapshot = raft.snapshotPosition.index
    let applied = raft.appliedIndex
    let commit = raft.commitIndex
    let last = raft.lastPosition
    if compacted > snapshot || snapshot > applied || applied > commit || commit > last.index
      || raft.durableIndex > last.index
    {
      fail(
        .indicesInOrder,
        "\(raft.id): compacted \(compacted), snapshot \(snapshot), applied \(applied), committed \(commit), "
          + "last \(last.index), durable \(raft.durableIndex)", [raft.id])
    }
    if known[slot].submitted.last != last || known[slot].submitted.hardState.term != raft.term {
      fail(
        .writesTellTheLog,
        "\(raft.id) holds \(last) in term \(raft.term), but has written \(known[slot].submitted.summary)",
        [raft.id])
    }
  }

  private mutating func checkLeader(_ raft: Raft, at slot: Int) {
    if known[slot].removed {
      fail(.leaderAppendOnly, "\(raft.id) removes entries as the leader", [raft.id], term: raft.term)
    }
    guard !known[slot].isLeader || known[slot].term != raft.term else { return }
    elections += 1
    if let other = leaders[raft.term], other != raft.id {
      fail(
        .oneLeaderPerTerm, "\(other) and \(raft.id) both lead in term \(raft.term)", [raft.id, other],
        term: raft.term)
    }
    leaders[raft.term] = raft.id
    checkCompleteness(at: slot, term: raft.term)
  }

  /// A leader has every entry committed in earlier terms. A leader of an old term may be elected late, and
  /// need not have the entries committed in later terms.
  mutating func checkCompleteness(at slot: Int, term: Term) {
    guard let stretch = commitTerms.last(where: { $0.term < term }) else { return }
    let entry = Position(index: stretch.index, term: committed[Int(stretch.index) - 1])
    guard !known[slot].submitted.holds(entry) else { return }
    fail(
      .leaderCompleteness,
      "\(known[slot].id) leads in term \(term) without the committed entry \(entry.index) of term \(entry.term)",
      [known[slot].id], entry.index, term: term)
  }

  // MARK: Membership

  private mutating func checkMembership(_ raft: Raft, at slot: Int) {
    let node = raft.id
    known[slot].membershipsChanged = false
    let new = known[slot].newMemberships
    known[slot].newMemberships = []
    if raft.membership != known[slot].submitted.membership {
      fail(.membershipSteps, "\(node) does not count by the latest membership in its log", [node])
    }
    guard raft.isLeader else { return }
    let records = known[slot].submitted.memberships
    for place in records.indices.dropFirst() where new.contains(records[place].index) {
      let before = records[place - 1]
      let after = records[place]
      if before.index > raft.commitIndex {
        fail(
          .membershipSteps,
          "\(node) changes the membership at \(after.index) while that at \(before.index) is not committed",
          [node], after.index)
      }
      if !after.membership.mayFollow(before.membership) {
        fail(
          .membershipSteps, "\(node) lets \(after.membership) follow \(before.membership)", [node],
          after.index)
      }
      if known[slot].submitted.term(at: raft.commitIndex) != raft.term {
        fail(
          .membershipSteps,
          "\(node) changes the membership before an entry of term \(raft.term) is committed",
          [node], after.index, term: raft.term)
      }
    }
  }
}

extension Membership {
  /// Whether each quorum of this membership intersects each quorum of the previous one: the voters are the
  /// same, or the old voters are part of a joint configuration.
  func mayFollow(_ before: Membership) -> Bool {
    (voters == before.voters && outgoing.isEmpty) || (outgoing == before.voters && !before.isJoint)
  }
}
