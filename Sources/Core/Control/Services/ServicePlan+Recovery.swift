import Cluster
import Raft

// MARK: Tasks that may recover

/// A lost node and a failing health check are only suspicions: the node may be paused, and the task may be busy. So the
/// original task stays until its replacement serves, and keeps its place if it recovers first.
extension ServicePlan {
  /// The longest that a suspect task is awaited once it could be removed.
  private static let longestPatience = Duration.seconds(60)

  // MARK: Starting a replacement

  /// Replaces a failed task, the newest of its place. A task that may recover stays if there is room for both. Returns
  /// whether the replacement was placed.
  mutating func startReplacement(
    for entry: Place.Entry, in place: Place, revision: UInt64, attempt: Int, _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) -> Bool {
    let task = entry.task
    if place.tasks.contains(where: \.mayRecover), !mayStartReplacement(for: entry, &timers, &pass) {
      return false
    }
    let older = place.tasks.dropLast().filter { !remove.contains($0.task.id) }
    if entry.mayRecover, !older.contains(where: \.standing.holds) {
      // A place has at most two running tasks.
      guard !older.contains(where: \.mayRecover) else { return false }
      if let node = nodeForReplacement(beside: task, in: place, revision: revision) {
        return start(slot: task.slot, on: node, revision: revision, attempt: attempt, &pass)
      }
      guard !awaitsRecovery(of: entry, &timers, &pass) else { return false }
    }
    scheduler.release(task)
    guard start(slot: task.slot, on: place.node, revision: revision, attempt: attempt, &pass) else {
      return false
    }
    remove.append(task.id)
    return true
  }

  /// Whether a suspect task's replacement may start now. One task starts at a time, because a start adds to the load that
  /// may have caused the failures.
  private func mayStartReplacement(
    for entry: Place.Entry, _ timers: inout Timers, _ pass: inout ControllerPass
  ) -> Bool {
    // A tolerated pause of its machine or its database also fails checks.
    if entry.mayRecover, !timers.hasHeld(.failed(entry.task.id), for: settings.nodeLostAfter, &pass) {
      return false
    }
    guard add.isEmpty else { return false }
    for place in places {
      guard let newest = place.tasks.last, newest.isStarting else { continue }
      // It has started, and only the load balancer does not take it.
      if newest.phase == .healthy, contribution(of: newest) == .nothing { continue }
      // A start that never ends must not keep hung tasks for ever.
      if timers.duration(of: .starting(newest.task.id)) < settings.progressWithin { return false }
    }
    return true
  }

  /// The node on which a replacement can start while the task still runs; nil if the task has to stop first.
  private func nodeForReplacement(beside task: DesiredTask, in place: Place, revision: UInt64) -> String? {
    let isOutdated = task.revision != service.revision && service.rollout?.isPaused != true
    guard service.mayRunTwice, survey.pinnedNode == nil, !isOutdated || policy.order == .startFirst,
      let host = input.state.nodes[task.node]
    else { return nil }
    if let node = place.node { return scheduler.shortage(for: service, on: host) == nil ? node : nil }
    // The spread is judged without the task, unless the replacement would then be given its room.
    var trial = scheduler
    if scheduler.misfit(of: name, service, revision: revision, on: host) == nil { trial.release(task) }
    return try? trial.place(name, service, slot: task.slot, revision: revision).get()
  }

  // MARK: Removing the original

  /// Whether an unhealthy task is still given time to work off its requests: as long again as its check can take to
  /// declare it unhealthy.
  func awaitsRecovery(of entry: Place.Entry, _ timers: inout Timers, _ pass: inout ControllerPass) -> Bool {
    guard entry.mayRecover else { return false }
    var patience = Self.longestPatience
    // Zero stands for the image's value, which the leader does not know.
    if let check = service.template(of: entry.task.revision)?.healthcheck, check.interval > .zero,
      check.timeout > .zero, (1...100).contains(check.retries)
    {
      patience = min(patience, (check.interval + check.timeout) * check.retries)
    }
    return !timers.hasHeld(.failed(entry.task.id), for: max(patience, settings.nodeLostAfter), &pass)
  }

  /// Whether an original stays although its replacement serves, because only its `tercetd` seems to be away. Its container
  /// runs until that returns in any case.
  func awaitsReturn(
    of original: Place.Entry, replacedBy newest: Place.Entry, _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) -> Bool {
    guard !service.isUpdating, mayWin(original, over: newest, timers),
      let node = input.state.nodes[original.task.node], node.availability == .active
    else { return false }
    let mayServe =
      node.health == .lost
      ? (original.phase ?? .serving) == .serving && isReached(node)
      : mayStay(original) && contribution(of: original) >= .unknown
    return mayServe && !timers.hasHeld(.replaced(original.task.id), for: Self.longestPatience, &pass)
  }

  /// Whether an unhealthy task whose replacement has failed is given up, since it may hold a lock that the replacement
  /// needs. If no task serves, both may fail for the same outside reason, and it is kept for longer as the last resort.
  func mayBeInTheWay(_ entry: Place.Entry, _ timers: inout Timers, _ pass: inout ControllerPass) -> Bool {
    for place in places where contribution(of: place) == .serves {
      return !awaitsRecovery(of: entry, &timers, &pass)
    }
    return timers.hasHeld(.failed(entry.task.id), for: Self.longestPatience * 2, &pass)
  }

  /// Removes the failed tasks of a place whose newest task does not serve yet. An unhealthy one goes only after a long time,
  /// in case it holds a lock that its replacement needs.
  mutating func dropFailed(
    _ older: ArraySlice<Place.Entry>, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    for old in older where old.standing.isFailed {
      if !old.mayRecover || timers.hasHeld(.failed(old.task.id), for: settings.progressWithin, &pass) {
        drop(old.task)
      }
    }
  }

  /// Whether another node hears the lost node's manager, or reaches its machine through the tunnel.
  private func isReached(_ node: Node) -> Bool {
    input.reports.contains { other, report in
      guard other != node.name, !isSilent(other) else { return false }
      return report.network?.reached.contains(node.name) == true
        || node.description.isManager && node.isRemovedManager == nil
          && report.unheard?.contains(node.name) == false
    }
  }

  // MARK: Withdrawing the replacement

  /// Whether an original serves again, so that its replacement is not needed.
  func hasRecovered(_ original: Place.Entry, before newest: Place.Entry, _ timers: Timers) -> Bool {
    guard mayStay(original), contribution(of: original) == .serves, mayWin(original, over: newest, timers)
    else {
      return false
    }
    // A returning node's last report may be from before its absence.
    guard input.reports[original.task.node]?.appliedIndex ?? 0 >= newest.task.id.placedAt else {
      return false
    }
    // During a cut between the two nodes, the site may need the replacement.
    return input.reports[newest.task.node]?.unheard?.contains(original.task.node) != true
  }

  private func mayStay(_ entry: Place.Entry) -> Bool {
    entry.standing.isGood || entry.standing == .outdated && service.rollout?.isPaused == true
  }

  /// Whether the newest task has no other purpose than to stand in for the original.
  private func mayWin(_ original: Place.Entry, over newest: Place.Entry, _ timers: Timers) -> Bool {
    guard original.task.revision == newest.task.revision, !service.isExclusive else { return false }
    // The replacement has all the requests of a task that was unhealthy until now.
    if timers.isRunning(.failed(original.task.id)), newest.phase == .serving { return false }
    return !isMove(from: original.task.node, to: newest.task.node)
  }

  /// Whether `rebalance` or `joinSite` would move a task this way. The log does not say why a task was placed.
  private func isMove(from source: String, to target: String) -> Bool {
    let nodes = input.state.nodes
    guard let from = nodes[source]?.zone, let to = nodes[target]?.zone, from != to else { return false }
    if input.site(of: name.stack)?.other.zone == from { return true }
    let zones = places.map { nodes[$0.tasks[0].task.node]?.zone }
    return zones.count { $0 == from } - zones.count { $0 == to } >= 2
  }
}

extension Place.Entry {
  /// Whether it is on its way to serving.
  var isStarting: Bool {
    switch phase {
    case nil, .preparing?, .starting?, .healthy?: standing.holds
    case .serving?, .unhealthy?, .ended?: false
    }
  }
}
