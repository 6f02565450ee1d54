/// Going from one role to another.
extension Raft {
  /// The follower's part of the state. It must be a follower.
  var following: Following {
    get {
      guard case .following(let following) = state else { preconditionFailure("\(id) does not follow") }
      return following
    }
    _modify {
      guard case .following(var following) = takeState() else { preconditionFailure("\(id) does not follow") }
      yield &following
      state = .following(consume following)
    }
  }

  /// The leader's part of the state. It must be the leader.
  var leading: Leading {
    get {
      guard case .leading(let leading) = state else { preconditionFailure("\(id) does not lead") }
      return leading
    }
    _modify {
      guard case .leading(var leading) = takeState() else { preconditionFailure("\(id) does not lead") }
      yield &leading
      state = .leading(consume leading)
    }
  }

  /// The state lets go of its part, so that its arrays are changed in place. Each change still moves the part twice,
  /// so frequent steps make few. No change may throw: a `defer` to put the part back would copy it.
  private mutating func takeState() -> RoleState { exchange(&state, with: .halted(reason: "")) }

  /// Follows `leader` (nil until one is elected) in the current term or a later one.
  mutating func follow(_ leader: NodeID?, term newTerm: Term) {
    refuseWaitingReads()
    let wasFollowing = if case .following = state { true } else { false }
    if newTerm > term { change(HardState(term: newTerm)) }
    state = .following(Following(leader: leader, lastHeard: now, verified: commitIndex))
    // A term alone, without a leader, must not put off the next election: a member with an old log could
    // keep the others from ever asking.
    if leader != nil || !wasFollowing { resetElectionDeadline() }
  }

  mutating func resetElectionDeadline() {
    electionDeadline = now + random.duration(in: settings.electionTimeout)
  }

  mutating func becomeLeader() {
    let uncommitted =
      log.last.index > commitIndex
      ? log.entries(commitIndex + 1...log.last.index).reduce(0) { $0 + $1.byteCount } : 0
    state = .leading(
      Leading(nextHeartbeat: now + settings.heartbeatInterval, uncommittedBytes: uncommitted))
    adoptMembership()
    append([.empty])
  }

  /// The reads of this node that wait for an answer.
  var waitingTokens: [UInt64] {
    switch state {
    case .following(let following): following.reads.tokens
    case .leading(let leading): leading.reads.localTokens
    case .campaigning, .halted: []
    }
  }

  private mutating func refuseWaitingReads() {
    for token in waitingTokens { output.append(.refused(token: token, .leadershipLost)) }
  }
}
