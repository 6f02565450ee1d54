/// A leader appends proposals to its log and sends them to all members, while its own disk still writes them
/// (5.3, thesis 10.2.1).
extension Raft {
  mutating func propose(_ commands: [[UInt8]], token: UInt64) {
    guard case .leading(let leading) = state else {
      output.append(.refused(token: token, .notLeader(leader: leader)))
      return
    }
    guard leading.transfer == nil else {
      output.append(.refused(token: token, .transferring))
      return
    }
    guard commands.allSatisfy({ $0.count <= settings.maximumCommandBytes }) else {
      output.append(.refused(token: token, .tooLarge))
      return
    }
    let payloads = commands.map(Payload.command)
    let bytes = payloads.reduce(0) { $0 + $1.byteCount + 32 }
    let waiting = leading.uncommittedBytes
    guard waiting == 0 || waiting + bytes <= settings.maximumUncommittedBytes else {
      output.append(.refused(token: token, .overloaded))
      return
    }
    let first = log.last.index + 1
    output.append(.appended(token: token, first: first, count: payloads.count, term: term))
    append(payloads)
  }

  /// Appends to the own log and sends to the others.
  mutating func append(_ payloads: [Payload]) {
    for payload in payloads {
      let entry = Entry(position: Position(index: log.last.index + 1, term: term), payload: payload)
      log.append(entry)
      writes.append(entry)
      leading.uncommittedBytes += entry.byteCount
      if case .membership = payload {
        memberships.append(entry)
        adoptMembership()
      }
    }
    sendToAll()
  }

  /// Brings the list of other members up to the membership in force, keeping what is known of those who stay.
  mutating func adoptMembership() {
    let others = membership.members.filter { $0 != id }
    let known = leading.members
    leading.members = others.map { member in
      known.first { $0.id == member } ?? Progress(id: member, next: log.last.index + 1, at: now)
    }
    // The target could not win, and proposals would be refused until the transfer's deadline.
    if let transfer = leading.transfer, !membership.isVoter(transfer.target) { leading.transfer = nil }
  }

  mutating func sendToAll() {
    for slot in leading.members.indices { replicate(to: slot) }
  }

  /// Sends a member its missing entries, as far as its window allows, or else a new commit index.
  mutating func replicate(to slot: Int) {
    while true {
      let member = leading.members[slot]
      switch member.phase {
      case .probing(isPaused: true), .sendingSnapshot:
        return
      case .probing, .replicating:
        guard !beginSnapshotIfNeeded(to: slot) else { return }
      }
      if case .replicating(let window) = member.phase,
        window.isFull(settings) || member.next > log.last.index
      {
        if member.commitSent < commitIndex { sendAppend(to: slot, withEntries: false) }
        return
      }
      sendAppend(to: slot)
    }
  }

  /// One append that begins at the member's next entry. Without entries it asks whether the member has all
  /// before, which finds out what was lost on the way. A member that is receiving a snapshot is asked nothing.
  private mutating func sendAppend(to slot: Int, withEntries: Bool = true) {
    let member = leading.members[slot]
    let previous = log.term(at: member.next - 1).map { Position(index: member.next - 1, term: $0) } ?? .zero
    var entries: [Entry] = []
    var bytes = 0
    if withEntries {
      (entries, bytes) = log.entries(from: member.next, maximumBytes: settings.maximumAppendBytes)
    }
    send(
      .append(
        Message.Append(previous: previous, entries: entries, commit: commitIndex, round: leading.round)),
      to: member.id)
    leading.members[slot].sent(through: entries.last?.index, bytes: bytes, commit: commitIndex)
  }

  /// Asks all members whether they still follow, with an empty append.
  mutating func startRound() {
    leading.round += 1
    for slot in leading.members.indices {
      _ = beginSnapshotIfNeeded(to: slot)
      sendAppend(to: slot, withEntries: false)
    }
    answerConfirmedReads()
  }

  /// Sends the regular heartbeat, or steps down if the disk is too slow or the majority is silent.
  mutating func heartbeatDue() {
    leading.nextHeartbeat = now + settings.heartbeatInterval
    if diskForbidsLeading {
      stepDown(toBestFollower: true)
      return
    }
    guard hearsMajority else {
      stepDown(toBestFollower: false)
      return
    }
    transferHeartbeat()
    startRound()
    for slot in leading.members.indices { repeatChunk(to: slot) }
  }

  /// CheckQuorum: a leader that no majority answers cannot commit anything, and others may have elected
  /// another one (thesis 6.2).
  private var hearsMajority: Bool {
    let leading = self.leading
    let contact = membership.reached { $0 == id ? now : leading.counted($0)?.lastHeard ?? .origin }
    return contact.map { now < $0 + settings.electionTimeout.lowerBound } ?? false
  }

  /// Steps down in the same term. If only this node's own disk fails, a follower is asked to take over at
  /// once.
  mutating func stepDown(toBestFollower: Bool) {
    if toBestFollower, let heir = bestVoter { send(.timeoutNow, to: heir) }
    follow(nil, term: term)
  }

  mutating func accepted(by sender: NodeID, matched: Index, round: UInt64) {
    guard case .leading = state, let slot = leading.slot(of: sender), matched <= log.last.index,
      round <= leading.round
    else { return }
    let isChange = leading.members[slot].accepted(through: matched, round: round, at: now)
    if isChange, matched == log.last.index { extendTransfer(to: sender) }
    if isChange { advanceCommitIndex() }
    afterAnswer(of: sender)
  }

  mutating func rejected(by sender: NodeID, previous: Index, hint: Position, round: UInt64) {
    guard case .leading = state, let slot = leading.slot(of: sender), previous < Raft.limit,
      round <= leading.round
    else { return }
    // A rejection in a new round is not a delayed one: the member was reverted, although no watermark shows it.
    if watch.isOn, round > leading.members[slot].round, previous <= leading.members[slot].matched {
      leading.members[slot].forgetLog(next: previous + 1)
    }
    leading.members[slot].answered(round, at: now)
    if leading.members[slot].isRejectionCurrent(previous: previous) {
      let agreement = log.lastPosition(termAtMost: hint.term, through: hint.index)
      leading.members[slot].backUp(to: agreement?.index ?? hintBeforeLog)
    }
    afterAnswer(of: sender)
  }

  /// An index before the log's base: it makes the member need a snapshot.
  private var hintBeforeLog: Index { log.base.index == 0 ? 0 : log.base.index - 1 }

  /// An answer may have confirmed reads, opened the sender's window, or completed a transfer. It may also
  /// have ended this node's leadership.
  private mutating func afterAnswer(of sender: NodeID) {
    guard case .leading = state else { return }
    answerConfirmedReads()
    transferIfCaughtUp()
    guard let slot = leading.slot(of: sender) else { return }
    replicate(to: slot)
  }

  mutating func connectionBroke(to node: NodeID) {
    guard case .leading = state, let slot = leading.slot(of: node) else { return }
    leading.members[slot].connectionBroke()
  }
}
