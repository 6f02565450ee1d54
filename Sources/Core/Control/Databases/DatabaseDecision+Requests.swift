import Cluster
import Timing

// The work that changes no role: new parameters, an operator's restart or reinitialization, and the scheduled vacuum.

extension DatabaseDecision {
  /// Commits the nodes' verdict on changed parameters: rejected by one, or accepted by all that can try them.
  ///
  /// A node that is lost, does not report this database or has a full disk must not block a change. That is safe because
  /// each node tries parameters again before its server gets them.
  mutating func decideParameters() {
    guard let change = database.parameterChange, change.rejection == nil else { return }
    var accepted = 0
    var able = 0
    for node in input.state.nodes.values where database.isValidated(on: node) && !isLost(node.name) {
      guard let seen = lastSeen(on: node.name) else { continue }
      if seen.health != .diskFull { able += 1 }
      guard let verdict = seen.verdict, verdict.change == change.id else { continue }
      if let rejection = verdict.rejection {
        return propose(
          .validated(ParameterVerdict(change: change.id, rejection: "\(rejection) (on \(node.name))")))
      }
      accepted += 1
    }
    if accepted > 0, accepted >= able {
      propose(.validated(ParameterVerdict(change: change.id, rejection: nil)))
    }
  }

  /// Moves an operator's request on to the next node.
  mutating func decideRequest() {
    guard let request = database.request, let node = request.nodes.first else { return }
    let isOver =
      switch request.kind {
      case .restart: isRestartOver(request, on: node)
      case .reinit: isReinitOver(request, on: node)
      }
    if isOver { propose(.completed(request: request.id, node: node)) }
  }

  /// The server must report that it is back. A node that is marked as lost is passed over.
  private func isRestartOver(_ request: DatabaseRequest, on node: String) -> Bool {
    if !database.members.contains(node) || isMarkedLost(node) { return true }
    guard let seen = lastSeen(on: node), seen.completedRequest == request.id else { return false }
    guard let follower = seen.follower else { return seen.primary != nil }
    return follower.isStreaming
  }

  /// The request stays for a silent node, unless that is not going to be the secondary again.
  private func isReinitOver(_ request: DatabaseRequest, on node: String) -> Bool {
    guard let record = input.state.nodes[node], database.primary != node else { return true }
    if lastSeen(on: node)?.completedRequest == request.id { return true }
    return !database.members.contains(node) && (database.members.count > 1 || !database.belongs(on: record))
  }

  /// Starts a vacuum when it is due, and records its end once the primary's node has reported that.
  mutating func decideVacuum() {
    let now = input.wallClockMilliseconds / 1_000
    guard let schedule = database.specification.vacuumSchedule, let primary = database.primary, now > 0 else {
      return
    }
    var next = VacuumRun(startedAt: now)
    if let last = database.vacuum, last.finishedAt == nil {
      guard lastSeen(on: primary)?.maintenance.vacuumed == last.startedAt else { return }
      next = VacuumRun(startedAt: last.startedAt, finishedAt: now)
    } else if let last = database.vacuum {
      let isDue = now >= schedule.next(after: last.startedAt) ?? .max
      // A clock that was far ahead must not suspend the schedule.
      guard isDue || last.startedAt > now + 86_400 else { return }
    }
    pass.schedule(.databaseChange(name, .maintenance(.vacuum(next))), input)
  }
}
