import Cluster
import PlantedBugs
import Raft
import WireFormat

// MARK: After a majority was lost

/// The cluster went on with one survivor (`LostMajority`). The managers that it went on without may hold what it does
/// not, and two of them could still elect a leader: they are not heard, and told to stand aside.
extension Manager {
  func isExcluded(_ id: NodeID) -> Bool {
    guard !planted(.givenUpHeard) else { return false }
    return state.managers.excluded.contains(id) || raft.admission?.excluded.contains(id) ?? false
  }

  /// As one that was given up or removed: stands aside, now and after every start. Otherwise two that were removed after
  /// such a recovery, and come back only then, would still be a majority of what they know.
  mutating func withdraw(because peer: NodeID, at now: Instant, into effects: inout [Effect]) {
    if var admission = raft.admission {
      admission.isWithdrawn = true
      stepRaft(.admit(admission), at: now, into: &effects)
    }
    quarantine(
      because:
        "manager \(manager(peer)?.name ?? "\(peer)") says: \(Self.exclusionReason(to: configuration.node.name))",
      into: &effects)
  }

  /// At a start of one that was given up before.
  mutating func quarantineIfWithdrawn(into effects: inout [Effect]) {
    guard raft.admission?.isWithdrawn ?? false else { return }
    quarantine(because: Self.exclusionReason(to: configuration.node.name), into: &effects)
  }

  static func exclusionReason(to manager: String) -> String {
    "the cluster went on without \(manager), and may hold other entries: it takes no part. Stop it for good; if the "
      + "cluster still lists it, replace it: `tercet manager replace \(manager)`"
  }
}
