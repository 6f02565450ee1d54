/// Reads that wait for a leader's proof that it still leads (ReadIndex, thesis 6.4).
///
/// Each is tied to a round of the leader's own counting, never to anything the asker sent: a doubled question
/// or answer cannot confirm another read (etcd-io/raft #397).
struct ReadQueue: Hashable, Sendable {
  enum Asker: Hashable, Sendable {
    case local(token: UInt64)
    case member(NodeID, number: UInt64)
    /// A change of the membership that adds a member needs the same proof.
    case addition(token: UInt64, voters: [NodeID], learners: [NodeID])
  }
  struct Waiting: Hashable, Sendable {
    let asker: Asker
    /// The commit index when the question arrived.
    let index: Index
    /// A quorum must answer this round or a later one.
    let round: UInt64
  }

  /// The waiting reads, ascending by round.
  private(set) var waiting: [Waiting] = []
  /// The reads that were asked before an entry of the leader's term was committed: until then the commit
  /// index may lag (8).
  private(set) var early: [Asker] = []

  var isEmpty: Bool { waiting.isEmpty && early.isEmpty }

  var hasAddition: Bool {
    waiting.contains { if case .addition = $0.asker { true } else { false } }
  }

  mutating func add(_ asker: Asker, index: Index, round: UInt64) {
    waiting.append(Waiting(asker: asker, index: index, round: round))
  }

  mutating func addEarly(_ asker: Asker) { early.append(asker) }

  mutating func takeEarly() -> [Asker] {
    var taken: [Asker] = []
    swap(&taken, &early)
    return taken
  }

  /// Removes and returns those whose round a quorum has answered.
  mutating func take(through round: UInt64) -> ArraySlice<Waiting> {
    let count = waiting.firstIndex { $0.round > round } ?? waiting.count
    guard count > 0 else { return [] }
    let taken = waiting[..<count]
    waiting.removeFirst(count)
    return taken
  }

  /// The local askers of all reads that wait, in order.
  var localTokens: [UInt64] {
    (waiting.map(\.asker) + early).compactMap { asker -> UInt64? in
      switch asker {
      case .local(let token), .addition(let token, _, _): token
      case .member: nil
      }
    }
  }
}

/// A follower's reads, asked of the leader in batches: while one question is on its way, later reads wait for
/// the next.
struct ForwardedReads: Hashable, Sendable {
  struct Question: Hashable, Sendable {
    /// The number is new for every question, also across restarts: an old answer must not fit a new question.
    let number: UInt64
    let tokens: [UInt64]
    var repeatAt: Instant
    let expiresAt: Instant
  }

  var question: Question?
  var waiting: [UInt64] = []

  /// All reads not answered yet, in order.
  var tokens: [UInt64] { (question?.tokens ?? []) + waiting }

  /// When something is due.
  var deadline: Instant {
    guard let question else { return .never }
    return min(question.repeatAt, question.expiresAt)
  }
}
