import Cluster
import Timing

/// A switchover's wait for the secondary's replay, on the primary's node.
///
/// A promotion replays all WAL first, and nobody can write meanwhile. So the primary serves on until the secondary has
/// replayed the WAL that it had when the switchover began. That also catches a replay that has only just stalled. A
/// failure of the primary does not end the wait: the leader then abandons the switchover.
struct ReplayWait: Hashable, Sendable {
  var epoch: UInt64
  /// The WAL position to replay, or nil until one of the two servers has shown how much WAL the secondary
  /// has.
  var target: LSN?
  var isOver = false
}

extension Database {
  var isSwitching: Bool { if case .switching = mode { true } else { false } }
}

extension DatabaseReconciler {
  /// Whether the primary has to keep running for now. Only a switchover from this node has a wait.
  func awaitsReplay(_ database: String) -> Bool {
    guard let wait = replayWaits[database] else { return false }
    return !wait.isOver
  }

  mutating func planReplay(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    replayWaits.removeAll { [known = state.databases] name, wait in known[name]?.epoch != wait.epoch }
    guard attempts.hasFailures || state.databases.values.contains(where: \.isSwitching) else { return }
    for (name, database) in state.databases {
      guard let seen = databases[name] else { continue }
      if case .switching(_, node) = database.mode, let follower = seen.follower, follower.isBlockedByReaders {
        desired.append(.database(action(.maintain(.endBlockingReaders), of: database, state)))
      } else if attempts.hasFailures {
        attempts.forgetFailures(of: MaintenanceStep.endBlockingReaders.target(of: name))
      }
      guard case .switching(node, let successor) = database.mode else { continue }
      var wait = replayWaits[name] ?? ReplayWait(epoch: database.epoch)
      guard !wait.isOver else { continue }
      let theirs = pass.report(of: successor)?.databases.first { $0.database == name }
      let standby = seen.primary?.follower(database.standbyName(of: successor))
      wait.target = wait.target ?? standby?.flushed ?? theirs?.follower?.received
      let replayed = max(standby?.replayed ?? LSN(0), theirs?.follower?.replayed ?? LSN(0))
      let isDelayed = Self.delaysSwitchover(pass.report(of: successor), of: name)
      if let target = wait.target { wait.isOver = replayed >= target && !isDelayed }
      replayWaits[name] = wait
    }
  }

  /// Whether the successor reports that its replay lags too far for a switchover, or reports no server.
  ///
  /// A silent successor does not prolong the wait. The primary's own view of the replay must then reach the target.
  private static func delaysSwitchover(_ successor: Report?, of database: String) -> Bool {
    guard let successor else { return false }
    guard let server = successor.databases.first(where: { $0.database == database }) else { return true }
    return server.delaysSwitchover
  }
}
