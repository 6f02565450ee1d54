public import Raft

/// The owner of a log file. It is written when the file is created and compared at every later opening, so
/// that a directory copied or mounted at the wrong place is refused.
public struct StoreIdentity: Hashable, Sendable {
  /// The cluster's identifier, as `tercet init` or `tercet bootstrap` generated it.
  public var cluster: String
  /// The member that this machine is.
  public var node: NodeID

  public init(cluster: String, node: NodeID) {
    self.cluster = cluster
    self.node = node
  }
}
