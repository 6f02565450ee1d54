public import Cluster
public import Raft
public import WireFormat

/// A message between managers. Each frame holds one.
public enum PeerMessage: Hashable, Sendable {
  indirect case raft(Message)
  /// To the leader: commands to append, as encoded proposals.
  case propose([[UInt8]])
  /// From the leader: these requests were refused, because too many are pending.
  case overloaded([RequestID])
  indirect case report(Report)
  indirect case identity(Identity)
  indirect case introduction(Introduction)
  /// The sender's highest feature level, sent after its periodic reports, or in their place while the cluster is
  /// below the minimum level.
  case understands(FeatureLevel)
}

extension PeerMessage {
  /// The kind of a message: the number of its only field.
  package enum Kind: UInt8, Sendable {
    case raft = 1
    case propose, overloaded, report, identity, introduction, understands

    /// The kind of a frame that was encoded by this program, without reading the rest; nil for any other.
    package init?(of frame: [UInt8]) {
      guard let tag = frame.first else { return nil }
      self.init(rawValue: tag >> 3)
    }
  }
}

/// Raft's messages and reports are most of the frames. These functions code them in place, without a `PeerMessage`.
extension PeerMessage {
  /// The same as `raft(message).encoded()`.
  package static func frame(_ message: consuming Message) -> [UInt8] {
    frame(.raft) { message.describe(to: &$0) }
  }

  /// The same as `report(report).encoded()`. The report does not change.
  package static func frame(_ report: inout Report, memos: inout Report.Memos) -> [UInt8] {
    frame(.report) { report.describe(to: &$0, memos: &memos) }
  }

  /// The Raft message in the frame. Nil leaves the frame to `init(decoding:)`: it is of another kind,
  /// malformed, or from another version.
  package static func message(in frame: [UInt8]) -> Message? {
    var message = Message.blank
    guard read(frame, .raft, { message.describe(to: &$0) }) else { return nil }
    return consume message
  }

  /// The report in the frame. Nil leaves the frame to `init(decoding:)`.
  package static func report(in frame: [UInt8], memos: inout Report.Memos) -> Report? {
    var report = Report.blank
    return read(frame, .report) { report.describe(to: &$0, memos: &memos) } ? report : nil
  }

  private static func frame(_ kind: Kind, _ describe: (inout WireCoder) -> Void) -> [UInt8] {
    WireCoder.encode { $0.record(Int(kind.rawValue), describe) }
  }

  private static func read(_ frame: [UInt8], _ kind: Kind, _ describe: (inout WireCoder) -> Void) -> Bool {
    WireCoder.readInOrder(frame) { $0.record(Int(kind.rawValue), describe) }
  }
}

extension PeerMessage: WireRecord {
  public static let blank = overloaded([])

  public mutating func describe(to coder: inout WireCoder) {
    let isFound = coder.anyOf(&self) {
      $0.add(1, Self.raft) { if case .raft(let message) = $0 { message } else { nil } }
      $0.add(2, at: 1, { .propose($0.map(\.bytes)) }) {
        if case .propose(let commands) = $0 { commands.map(WireBytes.init) } else { nil }
      }
      $0.add(3, at: 1, Self.overloaded) { if case .overloaded(let requests) = $0 { requests } else { nil } }
      $0.add(4, Self.report) { if case .report(let report) = $0 { report } else { nil } }
      $0.add(5, Self.identity) { if case .identity(let identity) = $0 { identity } else { nil } }
      $0.add(6, Self.introduction) {
        if case .introduction(let introduction) = $0 { introduction } else { nil }
      }
      $0.add(7, Self.understands) { if case .understands(let level) = $0 { level } else { nil } }
    }
    if !isFound { return coder.refuse(.truncated) }
    if coder.hasUnreadFields { coder.fail(.malformed("more than one message in a frame")) }
  }
}
