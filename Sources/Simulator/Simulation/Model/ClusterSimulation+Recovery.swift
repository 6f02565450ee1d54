import Cluster
import Manager
import Raft

// MARK: After a majority was lost

extension ClusterSimulation {
  /// An operator lets the cluster go on with one manager alone, whose log is rewritten while it is stopped. Returns
  /// false if there is no log to go on with, or another manager runs.
  mutating func recover(_ index: Int) -> Bool {
    guard machines.allSatisfy({ $0.process == nil }), let restored = machines[index].disk.open()
    else { return false }
    let lost = LostMajority(node: machines[index].id, restored: restored)
    guard
      let recovered = try? lost.recovered(
        by: "operator/simulated", because: "the others are lost", wallClockMilliseconds: 0)
    else { return false }
    machines[index].disk.rewrite(recovered)
    let losesCommits = invariants.recovered(machines[index].id, log: recovered)
    // Addresses and pins in lost entries are allocated again.
    if losesCommits { (addresses, volumes) = (AddressRule(), VolumeRule()) }
    if losesCommits { cron.forgetRecords() }
    if losesCommits, isDrawn { excuseLosses() }
    for other in machines.indices where lost.others.contains(machines[other].id) {
      machines[other].disk.giveUp()
      guard isDrawn else { continue }
      // The old directories are moved away: two of them could agree where they do not reach the survivor.
      invariants.wiped(machines[other].id)
      machines[other].wipe()
    }
    return true
  }

  /// Requests, purges, rollouts and the database's moves were acknowledged that only the lost managers knew of. All must come
  /// right again, but nobody can keep those promises; and what serves may be unknown to the log.
  private mutating func excuseLosses() {
    let excused: [Invariant] = [
      .linearizable, .noStalePage, .noLostRow, .oneWriter, .promoteOnce, .rolloutKeepsMinimum,
      .dataStaysWithTask, .addressHeldWhileUsed, .dueTimeStartsOnce,
    ]
    watched = (watched.isEmpty ? Invariant.allCases : watched).filter { !excused.contains($0) }
  }
}
