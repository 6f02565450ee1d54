import Cluster
import Raft
import WireFormat

// MARK: After a majority was lost

/// The cluster continued with one survivor (`LostMajority`). The excluded managers may hold entries that it
/// lacks, and two of them could still elect a leader. So their messages are ignored, and they are told to
/// quarantine themselves.
extension Manager {
  func isExcluded(_ id: NodeID) -> Bool {
    state.managers.excluded.contains(id) || raft.admission?.excluded.contains(id) ?? false
  }

  /// Quarantines this excluded or removed manager, also across restarts. Otherwise two that were removed
  /// after a recovery, and return only then, would still form a majority of their old membership.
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

  /// Restores the quarantine at startup.
  mutating func quarantineIfWithdrawn(into effects: inout [Effect]) {
    guard raft.admission?.isWithdrawn ?? false else { return }
    quarantine(because: Self.exclusionReason(to: configuration.node.name), into: &effects)
  }

  static func exclusionReason(to manager: String) -> String {
    "the cluster went on without \(manager), and may hold other entries: it takes no part. Stop it for good; if the "
      + "cluster still lists it, replace it: `tercet manager replace \(manager)`"
  }
}
