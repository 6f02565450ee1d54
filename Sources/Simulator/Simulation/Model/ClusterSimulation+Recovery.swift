import Cluster
import Manager
import Raft

// MARK: After a majority was lost

extension ClusterSimulation {
  /// An operator recovers the cluster from one stopped manager by rewriting its log. Returns false if it has
  /// no readable log, or if any manager runs.
  mutating func recover(_ index: Int) -> Bool {
    guard machines.allSatisfy({ $0.process == nil }), let restored = machines[index].disk.open()
    else { return false }
    let lost = LostMajority(node: machines[index].id, restored: restored)
    guard
      let recovered = try? lost.recovered(
        by: "operator/simulated", because: "the others are lost", wallClockMilliseconds: 0)
    else { return false }
    machines[index].disk.rewrite(recovered)
    hasRecovered = true
    let losesCommits = invariants.recovered(machines[index].id, log: recovered)
    // Addresses in lost entries are allocated again.
    if losesCommits { addresses = AddressRule() }
    noteRecoveryOfVolumes(losingCommits: losesCommits)
    forgetLostOperations()
    if losesCommits { cron.forgetRecords() }
    if losesCommits, isDrawn { excuseLosses() }
    for other in machines.indices where lost.others.contains(machines[other].id) {
      machines[other].disk.exclude()
      guard isDrawn else { continue }
      // The old directories are moved away: two old managers could form a quorum while they cannot reach the
      // survivor.
      invariants.wiped(machines[other].id)
      machines[other].wipe()
    }
    return true
  }

  /// Only the lost managers knew of some acknowledged requests, purges, rollouts and database moves, and the
  /// log may not know some running containers. The cluster must still converge, but these invariants cannot
  /// hold.
  private mutating func excuseLosses() {
    let excused: [Invariant] = [
      .linearizable, .noStalePage, .noLostRow, .oneWriter, .promoteOnce, .rolloutKeepsMinimum,
      .addressHeldWhileUsed, .dueTimeStartsOnce,
    ]
    watched = (watched.isEmpty ? Invariant.allCases : watched).filter { !excused.contains($0) }
    // These hold again from here on.
    provider?.forgetCalls()
    issuer?.forgetOrders()
    updateCommands?.forgetRuns()
  }
}
