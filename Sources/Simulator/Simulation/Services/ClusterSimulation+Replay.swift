import Cluster
import Manager
import Timing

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
      if switchovers.has(name) { checkReplay(after: database) }
      switchovers[name] = if case .switching = database.mode { switchovers[name] ?? now } else { nil }
    }
  }

  /// Without the switchover, a crashed primary would have been restarted.
  private mutating func checkReplay(after database: Database) {
    let name = database.specification.name
    func server(on node: String) -> DatabaseModel? {
      machine(named: node).flatMap { machines[$0].databases[name] }
    }
    guard case .promoting(let successor, let former) = database.mode,
      database.transitions.last?.reason == .slowShutdown,
      let crashed = server(on: former), crashed.server == .stopped, crashed.shutdown == nil,
      !crashed.hasFailed,
      let stalled = server(on: successor)?.backlogSince
    else { return }
    violate(
      .switchoversAwaitReplay,
      "\(successor) replaces the crashed primary of \(name) while it replays nothing",
      unless: [.lateStall: isLate(stalled, of: name)])
  }

  /// The last observation of a standby may be half a second old.
  private func isLate(_ stall: Instant, of database: String) -> Bool {
    isDrawn && stall + .seconds(1) > switchovers[database] ?? .origin
  }

  /// Called when a machine begins a step.
  mutating func checkReplay(before action: DatabaseAction, on index: Int) {
    let name = action.specification.name
    let node = machines[index].name
    guard action.step == .stop, !action.isUrgent,
      let server = machines[index].databases[name], server.isServing,
      case .switching(node, let successor)? = machines[index].manager?.state.databases[name]?.mode,
      let stalled = machines.first(where: { $0.name == successor })?.databases[name]?.backlogSince
    else { return }
    violate(
      .switchoversAwaitReplay, "\(node) stops the primary of \(name) while \(successor) replays nothing",
      unless: [.failedServer: server.hasFailed, .lateStall: isLate(stalled, of: name)])
  }
}

extension DatabaseModel {
  var hasFailed: Bool { isFenced || isDiskFull || isDamaged || unresponsiveSince != nil }
}
