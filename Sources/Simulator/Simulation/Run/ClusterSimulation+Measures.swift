import Cluster
import Manager
import Raft

// MARK: Conditions and measures

extension ClusterSimulation {
  func meets(_ condition: Scenario.Condition, since start: Counters) -> Bool {
    switch condition {
    case .bound(let bound): bound.holds(for: value(of: bound.measure, since: start))
    case .mode(let database, let mode):
      newestDatabases?[database].map { Scenario.ModeName($0.mode) == mode } ?? false
    case .served(let target): machines(target).contains { siteShortfall(at: $0) == nil }
    case .leader(nil): leader == nil
    case .leader(let target?): leader.map { machines(target).contains($0) } ?? false
    case .problem(let code): reportedProblems.contains { $0.code == code }
    case .operation(nil): operations.running.isEmpty
    case .operation(let kind?): operations.running.contains { $0.kind.rawValue == kind }
    case .goal(let goal): meets(goal)
    case .status(let status): statusMeets(status)
    }
  }

  func value(of measure: Scenario.Measure, since start: Counters) -> UInt64 {
    switch measure {
    case .applied(let target):
      machines(target).first.flatMap { machines[$0].process?.read { $0.state.appliedIndex } } ?? 0
    case .unsynced(let target): UInt64(machines(target).map { machines[$0].disk.waiting.count }.max() ?? 0)
    case .unsyncedVotes(let target):
      UInt64(machines(target).map { machines[$0].disk.waitingVotes }.max() ?? 0)
    case .unflushed(let target):
      UInt64(machines(target).flatMap { machines[$0].databases.values.map(\.unflushed) }.max() ?? 0)
    case .transferring(let target):
      UInt64(machines(target).count { machines[$0].process?.read { $0.raft.isTransferring } == true })
    case .tasks(let target): UInt64(machines(target).reduce(0) { $0 + machines[$1].containers.running.count })
    case .volumes(let target):
      UInt64(machines(target).count { hasStore && volumes.hosts[$0].has(ExampleStack.storeVolume) })
    case .unjoined(let target): UInt64(machines(target).reduce(0) { $0 + machines[$1].containers.unjoined })
    case .counter(.terms):
      machines.indices.compactMap { machines[$0].process?.read { $0.raft.term } }.max() ?? 0
    case .counter(.waitingServices):
      UInt64(newestState.map { state in waitingServices(in: state).count { !state.isJob($0.name) } } ?? 0)
    case .counter(.mounts): UInt64(machines.reduce(0) { $0 + $1.sharing.mounts.keys.count })
    case .counter(.lostMessages): UInt64(network.lost)
    case .counter(.tolerance): UInt64(tolerances.present.duration.milliseconds)
    case .counter(let counter): counters[counter] &- start[counter]
    }
  }

  /// Sets a link's quality in the absence of faults.
  mutating func setUsual(_ rule: Scenario.LinkRule) {
    for from in machines(rule.from) {
      for to in machines(rule.to) where from != to {
        setUsual(rule.quality, from: from, to: to)
        if rule.direction == .bothWays { setUsual(rule.quality, from: to, to: from) }
      }
    }
  }

  private mutating func setUsual(_ quality: LinkQuality, from: Int, to: Int) {
    usualQualities[from * machines.count + to] = quality
    network.setQuality(quality, from: from, to: to)
  }
}
