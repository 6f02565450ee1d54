import Cluster
import Timing

/// The planned stop of one of this node's servers.
struct StopProgress: Hashable, Sendable {
  var stop: PlannedStop
  /// When the phase began; `closing` keeps the time of `draining`.
  var since: Instant
  var hasCheckpoint = false
}

struct StopWarning: Hashable, Sendable {
  var message: String
  var until: Instant
}

// A working server stops only once the nodes hold its clients' requests and connections, or its patience ends.

extension DatabaseReconciler {
  private static let warnsFor = Duration.seconds(3_600)
  /// On a node that has lost the outside, a request may wait in vain for its visitor or for a remote service.
  private static let drainWithoutOutside = Duration.seconds(1)

  /// Whether the server has to keep running for now. A server without a planned stop has no holds to wait for.
  func awaitsHolds(_ database: String) -> Bool {
    guard let progress = plannedStops[database] else { return false }
    return progress.stop.phase != .stopping
  }

  mutating func planStops(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    plannedStops.removeAll { [known = state.databases, databases] name, _ in
      !known.has(name) || !databases.has(name)
    }
    stopWarnings.removeAll { [now = pass.now] _, warning in warning.until <= now }
    guard state.hasActiveNetwork else {
      plannedStops = SortedMap()
      return
    }
    guard
      !plannedStops.isEmpty || attempts.hasFailures
        || state.databases.values.contains(where: { $0.isSwitching || $0.request != nil })
    else { return }
    for (name, database) in state.databases {
      guard let seen = databases[name] else { continue }
      var progress = self.progress(of: database, seen, at: pass.now)
      if let current = progress { progress = advance(current, seen, pass, state) }
      plannedStops[name] = progress
      if let progress, progress.stop.phase == .preparing, !progress.hasCheckpoint {
        desired.append(.database(action(.maintain(.checkpoint), of: database, state)))
      } else if attempts.hasFailures {
        attempts.forgetFailures(of: MaintenanceStep.checkpoint.target(of: name))
      }
    }
  }

  /// Begins, continues or ends the stop that the log asks for.
  private func progress(of database: Database, _ seen: DatabaseObservation, at now: Instant) -> StopProgress?
  {
    let known = plannedStops[seen.database]
    if let known, isRestarting(known, database, seen, at: now) { return known }
    guard var due = dueStop(of: database, seen) else { return nil }
    // A restart keeps its ID when the database's epoch changes, so that the nodes keep their holds.
    if case .restart = due.cause, let known { due.epoch = known.stop.id.epoch }
    if known?.stop.id == due { return known }
    due.epoch = database.epoch
    guard !seen.isOutOfService else { return nil }
    return StopProgress(stop: PlannedStop(id: due, phase: due.isPrimary ? .preparing : .draining), since: now)
  }

  /// Whether a restart has begun to stop the server, and the server is not back yet. The restart stays announced for
  /// that long even if another stop becomes due, because the nodes must not release requests in between.
  private func isRestarting(
    _ progress: StopProgress, _ database: Database, _ seen: DatabaseObservation, at now: Instant
  ) -> Bool {
    let stop = progress.stop
    guard case .restart(let request) = stop.id.cause, stop.phase == .stopping,
      database.members.contains(node), stop.id.isPrimary == database.mayServe(on: node),
      now - progress.since < PlannedStop.holdLimit
    else { return false }
    // A pause withdraws the request, but does not interrupt a stop that is under way.
    return !seen.isOpen || attempts.isStopping(seen.database, before: .max)
      || dueRestart(of: database, seen)?.id == request
  }

  private func dueRestart(of database: Database, _ seen: DatabaseObservation) -> DatabaseRequest? {
    guard let request = database.request, request.kind == .restart, request.nodes.first == node,
      request.id != seen.completedRequest, database.primary != nil
    else { return nil }
    return request
  }

  private func dueStop(of database: Database, _ seen: DatabaseObservation) -> PlannedStop.ID? {
    if case .switching(node, _) = database.mode {
      return PlannedStop.ID(database: seen.database, epoch: database.epoch, cause: .switchover)
    }
    guard let request = dueRestart(of: database, seen) else { return nil }
    return PlannedStop.ID(
      database: seen.database, epoch: database.epoch, cause: .restart(request: request.id),
      isPrimary: database.primary == node)
  }

  private mutating func advance(
    _ progress: StopProgress, _ seen: DatabaseObservation, _ pass: Pass, _ state: State
  ) -> StopProgress {
    let id = progress.stop.id
    let elapsed = pass.now - progress.since
    func entering(_ phase: PlannedStop.Phase) -> StopProgress {
      StopProgress(stop: PlannedStop(id: id, phase: phase), since: pass.now)
    }
    guard progress.stop.phase != .stopping else { return progress }
    // A server that has failed meanwhile finishes no request, and its failover must not wait.
    guard !seen.isOutOfService else { return entering(.stopping) }
    if progress.stop.phase == .preparing {
      if awaitsReplay(id.database) { return progress }
      return progress.hasCheckpoint || elapsed >= PlannedStop.prepareWithin ? entering(.draining) : progress
    }
    // Nodes that are silent are not waited for.
    var reports = pass.others.map { ($0.description.name, $0.holds, $0.outside) }
    reports.append((node, pass.facts.holds, pass.facts.outside))
    if progress.stop.phase == .closing {
      let isClosed = reports.allSatisfy { name, report, _ in
        !state.nodes.runsBalancer(name) || report.confirmsClosing(for: id)
      }
      return isClosed || elapsed >= PlannedStop.drainWithin + PlannedStop.closeWithin
        ? entering(.stopping) : progress
    }
    var obstacles: [String] = []
    var services: Set<ServiceName> = []
    for (name, report, outside) in reports where state.nodes.runsBalancer(name) {
      let hold = report.hold(for: id)
      services.formUnion(hold?.services ?? [])
      if let outside, !outside.isReachable, elapsed >= Self.drainWithoutOutside { continue }
      switch hold?.running {
      case 0?: break
      case let count?: obstacles.append("\(count) still ran on \(name)")
      case nil: obstacles.append("\(name) did not confirm the hold")
      }
    }
    // The leader is about to abandon a switchover to a silent node.
    if case .switching(_, let target)? = state.databases[id.database]?.mode,
      !reports.contains(where: { $0.0 == target })
    {
      obstacles.append("\(target) does not report")
    }
    guard obstacles.isEmpty || elapsed >= PlannedStop.drainWithin else { return progress }
    let names = services.sorted().map(\.description).joined(separator: ", ")
    let operation = id.cause == .switchover ? "switchover" : "restart"
    if obstacles.isEmpty {
      if id.isPrimary { stopWarnings[id.database] = nil }
      if !services.isEmpty {
        let reason =
          "database \(id.database): requests to \(names) are held for the \(operation); "
          + "the running ones finished within \(elapsed.milliseconds) ms"
          + reports.compactMap { $0.1.hold(for: id) }.exceptions
        events.append(ClusterEvent(.requestsHeld, .database(id.database), reason: FailureText(reason)))
      }
    } else {
      let message =
        "the \(operation) stopped waiting for requests\(names.isEmpty ? "" : " to \(names)") after "
        + "\(DurationText(PlannedStop.drainWithin)), so some may have failed: "
        + obstacles.joined(separator: ", ")
      stopWarnings[id.database] = StopWarning(message: message, until: pass.now + Self.warnsFor)
      events.append(
        ClusterEvent(.holdTimedOut, .database(id.database), reason: "database \(id.database): \(message)"))
    }
    guard state.databases[id.database]?.serviceName != nil else { return entering(.stopping) }
    return StopProgress(stop: PlannedStop(id: id, phase: .closing), since: progress.since)
  }
}

extension HoldReport {
  /// Whether the node confirms that it holds new connections to the server.
  ///
  /// A node that reports no hold for the stop may still let connections pass, so the stop waits for it, up to a limit.
  fileprivate func confirmsClosing(for stop: PlannedStop.ID) -> Bool {
    guard let hold = hold(for: stop) else { return false }
    return hold.isClosed
  }
}

extension DatabaseObservation {
  /// Whether clients can work with the server.
  var isOpen: Bool { !isOutOfService && !isBusy }

  /// A busy server may only be slow to answer its manager.
  var isOutOfService: Bool {
    server == .stopped || isStopping || isFenced || (health != .healthy && health != .overloaded)
  }
}
