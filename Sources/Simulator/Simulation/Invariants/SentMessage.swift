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
    if let message = try? Self(skimming: frame) {
      self = message
    } else {
      guard case .raft(let message)? = try? PeerMessage(decoding: frame) else { return nil }
      self.init(message)
    }
  }

  /// Reads a message without decoding its standing and its entries; nil for votes, which are rare, and for unknown kinds.
  /// The field numbers are those of `Message.describe`, where the body comes last.
  private init?(skimming frame: [UInt8]) throws(WireError) {
    var outer = WireReader(frame)
    _ = try outer.next()
    var fields = try outer.nested()
    while let field = try fields.next() {
      switch field {
      case 1: from = NodeID(try fields.uint())
      case 2: to = NodeID(try fields.uint())
      case 3: term = try fields.uint()
      case 4: try fields.skip()
      case 10, 11, 14, 16...22: return
      case 15:
        var acceptance = try fields.nested()
        commitment = .entries(through: try acceptance.next() == 1 ? try acceptance.uint() : 0)
        return
      default: return nil
      }
    }
    return nil
  }
}
