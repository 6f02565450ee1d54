public import WireFormat

extension Message: WireRecord {
  public static var blank: Self { Self(from: NodeID(0), to: NodeID(0), term: 0, body: .timeoutNow) }

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &from)
    coder.field(2, &to)
    coder.field(3, &term)
    coder.field(4, &standing)
    let hasBody = coder.anyOf(&body) {
      // The most frequent ones first.
      $0.add(14, Body.append) { if case .append(let append) = $0 { append } else { nil } }
      $0.add(15, at: 1, 2, Body.appendAccepted) {
        if case .appendAccepted(let matched, let round) = $0 { (matched, round) } else { nil }
      }
      $0.add(10, at: 1, Body.preVoteRequest) { if case .preVoteRequest(let last) = $0 { last } else { nil } }
      $0.add(11, at: 1, 2, Body.preVoteReply) {
        if case .preVoteReply(let term, let granted) = $0 { (term, granted) } else { nil }
      }
      $0.add(12, at: 1, 2, Body.voteRequest) {
        if case .voteRequest(let last, let isTransfer) = $0 { (last, isTransfer) } else { nil }
      }
      $0.add(13, at: 1, Body.voteReply) { if case .voteReply(let granted) = $0 { granted } else { nil } }
      $0.add(16, at: 1, 2, 3, Body.appendRejected) {
        if case .appendRejected(let previous, let hint, let round) = $0 {
          (previous, hint, round)
        } else {
          nil
        }
      }
      $0.add(17, Body.snapshotChunk) { if case .snapshotChunk(let chunk) = $0 { chunk } else { nil } }
      $0.add(18, at: 1, 2, Body.snapshotReceived) {
        if case .snapshotReceived(let position, let count) = $0 { (position, count) } else { nil }
      }
      $0.add(19, .timeoutNow)
      $0.add(20, at: 1, Body.readRequest) { if case .readRequest(let number) = $0 { number } else { nil } }
      $0.add(21, at: 1, 2, Body.readReply) {
        if case .readReply(let number, let index) = $0 { (number, index) } else { nil }
      }
      $0.add(22, at: 1, Body.standing) {
        if case .standing(let wantsAnswer) = $0 { wantsAnswer } else { nil }
      }
    }
    coder.require(hasBody, "a message without a body")
  }
}

extension Message.Append: WireRecord {
  public static var blank: Self { Self(previous: .zero, entries: [], commit: 0, round: 0) }

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &previous)
    coder.field(2, &entries)
    coder.field(3, &commit)
    coder.field(4, &round)
  }
}

extension Message.SnapshotChunk: WireRecord {
  public static let blank = Self(
    position: .zero, membership: Membership(voters: []), offset: 0, total: 0, bytes: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &position)
    coder.field(2, &membership)
    coder.field(3, &offset)
    coder.field(4, &total)
    coder.field(5, &bytes)
  }
}
