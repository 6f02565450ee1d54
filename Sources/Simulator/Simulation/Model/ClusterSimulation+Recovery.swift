import Cluster
import Manager
import Raft

/// The losses of the last recovery, and the machines that it has excluded.
struct RecoveryLedger: Sendable {
  let time: Instant
  /// The end of the recovered log.
  let index: Index
  /// Whether committed entries were lost and that is excused, which it is only in a random run.
  let isLossy: Bool
  /// The machines whose managers have not caught up with the recovered log.
  var excluded: [Int]
  /// The tasks that only lost entries had placed.
  var lostTasks: Set<TaskID> = []
}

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
    let losesCommits = invariants.recovered(machines[index].id, log: recovered)
    recovery = RecoveryLedger(
      time: now, index: recovered.entries.last?.index ?? 0, isLossy: losesCommits && isDrawn,
      excluded: Array(machines.indices))
    if recovery?.isLossy == true { excuseLostEntries() }
    // Addresses in lost entries are allocated again.
    if losesCommits { addresses = AddressRule() }
    if losesCommits { noteRecoveryOfSharedVolumes(after: invariants.appliedAnywhere) }
    noteRecoveryOfVolumes(losingCommits: losesCommits)
    forgetLostOperations()
    if losesCommits { cron.forgetRecords() }
    if losesCommits { work = WorkLedger() }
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

  func isLost(_ task: TaskID) -> Bool { recovery?.lostTasks.contains(task) == true }

  mutating func followReplacements() {
    guard let known = recovery else { return }
    recovery?.excluded = known.excluded.filter { [machines] in
      machines[$0].disk.isLost || machines[$0].process == nil
        || machines[$0].status.appliedIndex < known.index
    }
  }

  /// Excuses what the lost entries have done. Every invariant holds for what happens from here on.
  private mutating func excuseLostEntries() {
    let last = invariants.appliedAnywhere
    let tasks = (operations.launched.map(\.id) + operations.tasks.keys).filter { $0.placedAt > last }
    recovery?.lostTasks = Set(tasks)
    noteLostSteps(after: last)
    grant(.lostRecords, for: .linearizable)
    provider?.forgetCalls()
    issuer?.forgetOrders(after: last)
    updateCommands?.forgetRuns()
  }
}
