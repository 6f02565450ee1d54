public import Raft

/// An event of the peer transport.
public enum PeerEvent: Hashable, Sendable {
  /// Frames can be sent to the peer: it accepted this manager. `incarnation` is the peer's disk.
  case connected(NodeID, incarnation: Incarnation)
  /// The connection to the peer is lost; frames in flight may be lost too.
  case disconnected(NodeID)
  /// The peer says that this manager was removed from the cluster: it takes no more frames from it. Reported
  /// at each attempt to connect.
  case dismissed(by: NodeID)
  /// Frames from the peer, in the order in which it sent them: all of one read, at least one. `incarnation` is the
  /// peer's disk.
  case received(from: NodeID, incarnation: Incarnation, frames: [[UInt8]])
}
