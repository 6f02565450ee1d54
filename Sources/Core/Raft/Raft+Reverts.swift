/// Recognising a member whose whole store has returned to an older state, as from a virtual machine's snapshot.
/// It has forgotten votes and acknowledgements, on which Raft's safety rests.
///
/// Every message carries a `Standing`: the sender's watermark, and the highest one that the receiver has
/// reported. Members store each other's watermarks within a heartbeat interval.
///
/// - A message below its sender's known watermark is dropped. It may only be late, so nothing is concluded.
/// - A node that is below its own reported watermark was reverted: nothing else lowers one. It begins a new
///   generation, and `Raft+Returning` brings it back.
///
/// This needs no round trip before an election, and holds for a process that resumes from a snapshot of its
/// memory. A revert goes unnoticed if no member that is heard has stored a later watermark.
extension Raft {
  /// Whether messages carry standings: see `Admission.recognizesReverts`.
  public var recognizesReverts: Bool { watch.isOn }

  /// The stage of a reverted member, this node included; nil if it is not known to be reverted.
  public func revert(of node: NodeID) -> Revert? { node == id ? watch.revert : watch.reverted[node] }

  /// Whether any member is known to be reverted.
  package var knowsOfReverts: Bool { watch.revert != nil || !watch.reverted.members.isEmpty }

  /// How often this node has learned that it was reverted.
  public var revertCount: UInt64 { watch.own.generation }

  /// Compares a message's standing with what is known. False if the message must be dropped.
  mutating func checkStanding(of message: Message) -> Bool {
    guard let standing = message.standing else {
      // A member that has reported a watermark is from before that time, or has not stored that it did.
      guard watch.others[message.from] != nil else { return true }
      send(.standing(wantsAnswer: false), to: message.from)
      return false
    }
    if !watch.isOn { beginWatching() }
    let reported = standing.receiver
    if watch.own.isBelow(reported) || (watch.revert == nil && log.last.index < reported.committed) {
      beginReturn(after: reported)
    }
    let known = watch.others[message.from] ?? Watermark()
    if standing.sender.isBelow(known) || (standing.revert == nil && standing.length < known.committed) {
      // Two members that are both behind learn it from each other's first message, so this does not echo.
      send(.standing(wantsAnswer: false), to: message.from)
      return false
    }
    remember(standing, of: message.from, known: known, isInTerm: message.term == term)
    if watch.revert != nil, let answer = standing.answer, reported.generation == watch.own.generation {
      watch.answers[message.from] = .init(answer: answer, term: message.term)
    }
    return true
  }

  private mutating func remember(_ standing: Standing, of node: NodeID, known: Watermark, isInTerm: Bool) {
    var raised = known
    raised.raise(to: standing.sender)
    if watch.others[node] != raised {
      watch.others[node] = raised
      scheduleExchange()
    }
    watch.reverted[node] = standing.revert
    guard case .leading = state, let slot = leading.slot(of: node) else { return }
    if raised.generation > known.generation {
      leading.members[slot].forgetLog(next: log.last.index + 1)
      leading.members[slot].isCounted = false
    }
    // In a later term the member may have voted for another leader.
    guard isInTerm, leading.members[slot].isCounted != standing.isCounted else { return }
    leading.members[slot].isCounted = standing.isCounted
    advanceCommitIndex()
  }

  /// Adds the standing to a message that leaves now.
  mutating func stamp(_ message: inout Message) {
    guard watch.isOn else { return }
    raiseOwnWatermark()
    message.standing = Standing(
      sender: watch.own, length: log.last.index, revert: watch.revert,
      receiver: watch.others[message.to] ?? Watermark(),
      answer: watch.reverted[message.to] == nil ? nil : ownAnswer)
    watch.told[message.to] = .init(own: watch.own, revert: watch.revert, at: now)
  }

  /// A node that may lead this term counts only committed entries. Otherwise a leader that resumes from a
  /// snapshot of its memory could pass its old watermark alone, with other entries.
  private mutating func raiseOwnWatermark() {
    guard writes.hardStateIsDurable else { return }
    // A reverted node will vote for itself in this term.
    let index = hardState.vote == id || watch.revert != nil ? watch.storedCommit : writes.durableIndex
    var current = Watermark()
    current.generation = watch.own.generation
    current.term = term
    current.index = log.term(at: index) == term ? index : 0
    current.hasVoted = hardState.vote != nil
    current.committed = min(commitIndex, writes.durableIndex)
    let before = watch.own
    watch.own.raise(to: current)
    if watch.own != before { scheduleExchange() }
  }

  // MARK: Storing and telling

  mutating func beginWatching() {
    watch.isOn = true
    scheduleExchange()
  }

  /// Changes are collected for a heartbeat interval, which bounds the extra writes and messages.
  mutating func scheduleExchange() {
    watch.exchangeDue = min(watch.exchangeDue, now + settings.heartbeatInterval)
  }

  /// Runs at the end of each step. Followers exchange no other messages, and must know of each other too.
  mutating func exchangeStandings() {
    guard watch.isOn else { return }
    if case .halted = state { return }
    if watch.revert != nil { continueReturn() }
    raiseOwnWatermark()
    guard now >= min(watch.exchangeDue, watch.refreshDue) else { return }
    if now >= watch.exchangeDue {
      watch.exchangeDue = .never
      storeWatermarks()
    }
    let patience = settings.electionTimeout.upperBound
    watch.refreshDue = now + patience
    var members = membership.members
    if case .awaitsAnswers(let voters) = watch.revert { members += voters.filter { !members.contains($0) } }
    for member in members where member != id {
      let isTold = watch.told[member].map {
        $0.own == watch.own && $0.revert == nil && now < $0.at + patience
      }
      if watch.revert != nil || isTold != true {
        send(.standing(wantsAnswer: watch.revert != nil), to: member)
      }
    }
    if watch.revert != nil { scheduleExchange() }
  }

  mutating func storeWatermarks() {
    if let admission { admit(admission) }
  }
}
