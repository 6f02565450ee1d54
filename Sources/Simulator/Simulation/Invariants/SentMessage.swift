import Manager
import Raft
import WireFormat

/// The parts of a Raft message that must be on its sender's disk before it leaves.
struct SentMessage: Equatable, Sendable {
  enum Commitment: Equatable, Sendable {
    case vote(for: NodeID)
    case entries(through: Index)
  }

  private(set) var from = NodeID(0)
  private(set) var to = NodeID(0)
  private(set) var term: Term = 0
  private(set) var commitment: Commitment?

  init(_ message: Message) {
    (from, to, term) = (message.from, message.to, message.term)
    switch message.body {
    case .voteReply(granted: true): commitment = .vote(for: to)
    case .voteRequest: commitment = .vote(for: from)
    case .appendAccepted(let matched, _): commitment = .entries(through: matched)
    default: break
    }
  }

  /// Nil unless the frame holds a Raft message.
  init?(frame: [UInt8]) {
    guard PeerMessage.Kind(of: frame) == .raft else { return nil }
    if let message = Self(skimming: frame) {
      self = message
    } else {
      guard case .raft(let message)? = try? PeerMessage(decoding: frame) else { return nil }
      self.init(message)
    }
  }

  /// Reads a message without decoding its standing and its entries; nil for votes, which are rare, and for unknown kinds.
  /// The field numbers are those of `Message.describe`, where the body comes last.
  private init?(skimming frame: [UInt8]) {
    var fields = Skimmer(frame)
    _ = fields.next()
    while let field = fields.next() {
      switch field.number {
      case 1: from = NodeID(field.value)
      case 2: to = NodeID(field.value)
      case 3: term = field.value
      case 4: fields.skipContent(of: field)
      case 10, 11, 14, 16...22: return
      case 15:
        commitment = .entries(through: fields.next().flatMap { $0.number == 1 ? $0.value : nil } ?? 0)
        return
      default: return nil
      }
    }
    return nil
  }
}
