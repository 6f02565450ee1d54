import Cluster
import Manager
import Raft

// MARK: A standby's replay, and the switchovers that wait for it

extension ClusterSimulation {
  mutating func replay(_ database: String, on index: Int, upTo count: Int, life: UInt64) {
    guard let model = machines[index].databases[database] else { return }
    guard !model.isReplayStalled else {
      if life == model.life, count > model.replayed, model.backlogSince == nil {
        machines[index].databases[database]?.backlogSince = now
      }
      return
    }
    machines[index].databases[database]?.replay(upTo: count, life: life)
    // A standby tells its primary at once. Only a switchover waits for that.
    if case .switching? = newestDatabases?[database]?.mode,
      let primary = source(of: database, standby: index)
    {
      changed(primary)
    }
  }

  mutating func resumeReplay(of database: String, on index: Int) {
    guard machines[index].databases[database]?.isReplayStalled == true else { return }
    machines[index].databases[database]?.isReplayStalled = false
    machines[index].databases[database]?.backlogSince = nil
    beginReplay(of: database, on: index)
  }

  mutating func noteSwitchovers(in state: State) {
    for (name, database) in state.databases {
      switchovers[name] = if case .switching = database.mode { switchovers[name] ?? now } else { nil }
    }
  }

  /// Called when a machine begins a step.
  mutating func checkReplay(before action: DatabaseAction, on index: Int) {
    let (name, node) = (action.specification.name, machines[index].name)
    guard action.step == .stop, !action.isUrgent,
      let server = machines[index].databases[name], server.isServing,
      case .switching(node, let successor)? = machines[index].manager?.state.databases[name]?.mode,
      let stalled = machines.first(where: { $0.name == successor })?.databases[name]?.backlogSince
    else { return }
    violate(
      .switchoversAwaitReplay, "\(node) stops the primary of \(name) while \(successor) replays nothing",
      unless: [
        .failedServer: server.hasFailed,
        // The primary's last observation of its standby may be half a second old.
        .lateStall: isDrawn && stalled + .seconds(1) > switchovers[name] ?? .origin,
      ])
  }
}

extension DatabaseModel {
  var hasFailed: Bool { isFenced || isDiskFull || isDamaged || unresponsiveSince != nil }
}
