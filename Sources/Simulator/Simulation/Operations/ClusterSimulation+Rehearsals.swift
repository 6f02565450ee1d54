import Cluster
import Timing

// MARK: `Invariant.rehearsalIsSilent`

extension ClusterSimulation {
  mutating func confirmRecovery(via index: Int) -> [UInt64] {
    desk.isRehearsing = false
    return [submit(.settings(.recovery(.confirmed)), to: index)]
  }

  /// The models call this for every act that the live cluster, its visitors or its providers could notice.
  mutating func noteOutsideEffect(_ effect: String) {
    if desk.isRehearsing { violate(.rehearsalIsSilent, "before its confirmation, the cluster \(effect)") }
  }
}
