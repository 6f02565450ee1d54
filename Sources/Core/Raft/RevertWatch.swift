/// A node's state for recognising reverted stores. See `Raft+Reverts`.
struct RevertWatch: Hashable, Sendable {
  /// A member's answer to this reverted node, and its term at that time.
  struct Answered: Hashable, Sendable {
    var answer: Standing.Answer
    var term: Term
  }

  /// The last statement about this node that a member was sent.
  struct Told: Hashable, Sendable {
    var own: Watermark
    var revert: Revert?
    var at: Instant
  }

  private struct StoringCommit: Hashable, Sendable {
    var write: WriteID
    var index: Index
  }

  /// Off until the admission, or a member's message, shows that all members understand standings.
  var isOn: Bool
  /// At least as high as any that this node has reported, unless it was reverted.
  var own: Watermark
  var others: ByMember<Watermark>
  /// This node's own stage; nil unless it was reverted.
  var revert: Revert?
  /// The stages that other members last reported.
  var reverted = ByMember<Revert>()
  /// Only answers to the current generation; empty unless this node was reverted.
  var answers = ByMember<Answered>()
  var told = ByMember<Told>()
  /// The commit index that is on disk, and the higher ones that are being written.
  private(set) var storedCommit: Index
  private var storingCommits: [StoringCommit] = []
  /// When changes are stored and told; `never` while there are none.
  var exchangeDue = Instant.never
  /// When unchanged watermarks are told again, because messages get lost.
  var refreshDue = Instant.origin

  init(_ restored: Restored, of node: NodeID, log: Log, commit: Index) {
    let stored = restored.admission?.watermarks
    isOn = stored != nil
    others = stored?.others ?? ByMember()
    revert = stored?.isReverted == true ? .awaitsAnswers(from: []) : nil
    own = Watermark()
    own.generation = stored?.generation ?? 0
    own.term = restored.hardState.term
    storedCommit = commit
    let index = restored.hardState.vote == node || revert != nil ? commit : log.last.index
    own.index = log.term(at: index) == own.term ? index : 0
    own.hasVoted = restored.hardState.vote != nil
  }

  /// For exhaustive search: while it is off, the store at the last start must not tell two nodes apart.
  mutating func forgetStart() {
    if !isOn {
      own = Watermark()
      storedCommit = 0
    }
  }

  mutating func noteIssued(_ write: Write) {
    guard write.commit > storingCommits.last?.index ?? storedCommit else { return }
    storingCommits.append(StoringCommit(write: write.id, index: write.commit))
  }

  mutating func noteStored(through write: WriteID) {
    while let first = storingCommits.first, first.write <= write {
      storedCommit = storingCommits.removeFirst().index
    }
  }

  /// The part that must survive a restart.
  var watermarks: Watermarks? {
    isOn ? Watermarks(generation: own.generation, isReverted: revert != nil, others: others) : nil
  }
}
