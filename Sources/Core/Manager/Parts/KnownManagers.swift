import Cluster
import Raft

/// The cluster's managers and their disks, as far as this process knows them.
struct KnownManagers: Sendable {
  /// All managers, this one included, sorted by identity.
  var roster: [Manager.Peer]
  /// The removed managers, as last passed to the link.
  var refused: [NodeID] = []
  /// The workers, as last passed to the link.
  var workers = SortedMap<NodeID, ManagerMember>()
  var acquaintances = Acquaintances()
  /// Why a change of the managers does not go on; nil if nothing hinders it.
  var membershipProblem: String?
}
