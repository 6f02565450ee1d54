/// Messages that wait until the term and vote they speak of are on disk. Acknowledgements are not among
/// them: those are computed anew when a write completes.
///
/// At most one message of a kind waits for each member, so that a disk that hangs does not fill the memory.
struct HeldMessages: Hashable, Sendable {
  private var messages: [Message] = []

  var count: Int { messages.count }

  mutating func hold(_ message: Message) {
    messages.removeAll { $0.to == message.to && $0.body.kind == message.body.kind }
    messages.append(message)
  }

  /// Removes and returns the held messages, in order.
  mutating func release() -> [Message] {
    var released: [Message] = []
    swap(&released, &messages)
    return released
  }

  /// Drops the messages of the old term.
  mutating func discard() { messages.removeAll() }
}

extension Message.Body {
  /// Equal for two bodies of the same case.
  fileprivate var kind: Int {
    switch self {
    case .preVoteRequest: 0
    case .preVoteReply: 1
    case .voteRequest: 2
    case .voteReply: 3
    case .append: 4
    case .appendAccepted: 5
    case .appendRejected: 6
    case .snapshotChunk: 7
    case .snapshotReceived: 8
    case .timeoutNow: 9
    case .readRequest: 10
    case .readReply: 11
    case .standing: 12
    }
  }
}
