import Raft

extension ManagerRoster {
  /// Below `FeatureLevel.abandonsManagerChanges` a cancellation does not wait for the leader.
  mutating func cancelAtOnce(adding id: NodeID) -> Outcome {
    change = nil
    remove(id)
    return .accepted
  }
}
