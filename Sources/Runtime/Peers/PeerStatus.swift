public import Raft

/// The status of the link to one peer.
public struct PeerStatus: Sendable {
  /// The link on which this manager's frames go out.
  public struct Connection: Hashable, Sendable {
    /// The peer's disk.
    public var incarnation: Incarnation
    public var softwareVersion: String
    /// How long the connection has been open.
    public var age: Duration
  }

  public enum Rejection: Hashable, Sendable {
    /// With the rest of a sentence that begins with "its certificate".
    case certificateOutOfDate(String)
    case other(String)
  }

  public var member: Peers.Member
  /// Nil while the peer cannot be reached.
  public var connection: Connection?
  /// Whether the peer has a connection to this manager.
  public var isReceiving: Bool
  public var queuedFrames: Int
  public var queuedBytes: Int
  /// Frames dropped from a full queue since the peer became a member. Frames that were in a connection when
  /// it broke are not counted: nobody knows whether they arrived.
  public var droppedFrames: UInt64
  public var sent: Traffic
  public var received: Traffic
  public var packets: PacketCounts
  /// Why the peer cannot be reached, while it cannot.
  public var lastFailure: String?
  /// Why the program that answers at the peer's address has been rejected in the last seconds.
  public var rejection: Rejection?
}

/// The TCP packets with frames that were sent to a peer since it became a member.
public struct PacketCounts: Hashable, Sendable {
  public var sent: UInt64
  /// Those that had to be sent again. The packets that a cut swallowed with their connection do not count.
  public var lost: UInt64
}

/// The traffic of a link since the peer became a member: payloads only, without TLS and framing.
public struct Traffic: Hashable, Sendable {
  public var frames: UInt64
  public var bytes: UInt64

  static let none = Traffic(frames: 0, bytes: 0)
}
