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
  /// The sender's highest feature level, sent with its reports. It is separate because a program that
  /// predates feature levels could not decode a report that contained it.
  case understands(FeatureLevel)
}

extension PeerMessage {
  /// The kind of a message: the number of its only field.
  package enum Kind: UInt8, Sendable {
    case raft = 1
    case propose, overloaded, report, identity, introduction, understands

    /// Of a frame that was encoded by this program, without reading the rest; nil for any other.
    package init?(of frame: [UInt8]) {
      guard let tag = frame.first else { return nil }
      self.init(rawValue: tag >> 3)
    }
  }

  /// The same as `raft(message).encoded()`, with fewer copies.
  static func frame(_ message: Message) -> [UInt8] { frame(.raft, message) }

  /// The same as `report(report).encoded()`, with fewer copies.
  static func frame(_ report: Report) -> [UInt8] { frame(.report, report) }

  private static func frame(_ kind: Kind, _ payload: some WireEncodable) -> [UInt8] {
    var writer = WireWriter()
    writer.field(Int(kind.rawValue), payload)
    return writer.bytes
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
