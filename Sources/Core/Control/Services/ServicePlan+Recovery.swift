import Cluster
import Raft

// MARK: Tasks that may recover

/// A lost node and a failing health check are only suspicions: the node may be paused, and the task may be busy. So the
/// original task stays until its replacement serves, and keeps its place if it recovers first. A hung task gets no such
/// protection.
extension ServicePlan {
  /// The longest that a suspect task is awaited once it could be removed.
  private static let longestPatience = Duration.seconds(60)
  /// The time in which tasks that waited for a stopped container's locks show progress, and report it.
  private static let progressShowsWithin = Duration.seconds(3)

  // MARK: Starting a replacement

  /// Replaces a failed task, the newest of its place. A task that may recover stays if there is room for both. Returns
  /// whether the replacement was placed.
  mutating func startReplacement(
    for entry: Place.Entry, in place: Place, revision: UInt64, attempt: Int, _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) -> Bool {
    let task = entry.task
    if place.tasks.contains(where: \.mayRecover), task.id != hungTask,
      !mayStartReplacement(for: entry, &timers, &pass)
    {
      return false
    }
    let older = place.tasks.dropLast().filter { !remove.contains($0.task.id) }
    if entry.mayRecover, !older.contains(where: \.standing.holds) {
      // A place has at most two running tasks.
      guard !older.contains(where: \.mayRecover) else { return false }
      if let node = nodeForReplacement(beside: task, in: place, revision: revision) {
        return start(slot: task.slot, on: node, revision: revision, attempt: attempt, &pass)
      }
      guard mayStop(entry, successor: .waitsForIt, &timers, &pass) else { return false }
    }
    let node = place.node ?? nodeForReplacement(after: entry, in: place, revision: revision)
    scheduler.release(task)
    guard start(slot: task.slot, on: node, revision: revision, attempt: attempt, &pass) else { return false }
    remove.append(task.id)
    guard node == nil, entry.phase == .unhealthy, obstacleToOverlap != nil else { return true }
    // Another node would not wait for the container, so `adjustCount` fills the slot after it has exited.
    scheduler.withdraw(add.removeLast())
    return false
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
      // The task has started, and only the load balancer does not take it.
      if newest.phase == .healthy, contribution(of: newest) == .nothing { continue }
      // A start that never ends must not keep hung tasks for ever.
      if timers.duration(of: .starting(newest.task.id)) < settings.progressWithin { return false }
    }
    return true
  }

  // MARK: Removing the original

  /// The state of the task that is to take a failed task's place.
  enum Successor {
    /// The successor serves, or has served.
    case works
    /// The successor cannot start before the failed task has stopped.
    case waitsForIt
    case starts
    /// The successor has failed without ever being healthy, perhaps for a lock that the failed task holds.
    case hasFailed
  }

  /// Whether a task may be stopped for the sake of another one in its place. A task that has failed for good always may,
  /// and so may the hung task of this pass. A busy one gets time to work off its requests.
  func mayStop(
    _ entry: Place.Entry, successor: Successor, _ timers: inout Timers, _ pass: inout ControllerPass
  ) -> Bool {
    guard entry.mayRecover, entry.task.id != hungTask else { return true }
    let patience =
      switch successor {
      case .works, .waitsForIt: recoveryTime(of: entry.task)
      case .starts: settings.progressWithin
      // If no task serves, both may fail for the same outside reason, and this one is the last resort.
      case .hasFailed:
        places.contains { contribution(of: $0) == .serves }
          ? recoveryTime(of: entry.task) : Self.longestPatience * 2
      }
    return timers.hasHeld(.failed(entry.task.id), for: patience, &pass)
  }

  /// The recovery time is as long again as the task's check can take to declare it unhealthy, and at least
  /// the tolerance.
  private func recoveryTime(of task: DesiredTask) -> Duration {
    var patience = Self.longestPatience
    // Zero stands for the image's value, which the leader does not know.
    if let check = service.template(of: task.revision)?.healthcheck, check.interval > .zero,
      check.timeout > .zero, (1...100).contains(check.retries)
    {
      patience = min(patience, (check.interval + check.timeout) * check.retries)
    }
    return max(patience, settings.nodeLostAfter)
  }

  /// Sets `hungTask`. One lock can make all replicas look hung, so they are stopped one at a time, and the others get a
  /// moment to show progress. The task that failed first most probably holds the lock.
  mutating func chooseHungTask(_ timers: inout Timers, _ pass: inout ControllerPass) {
    guard places.contains(where: { $0.tasks.contains(where: \.mayRecover) }) else { return }
    let isStopping = input.index.orphans.contains { node, report in
      report.isHung && report.isOf(name) && !isSilent(node)
    }
    guard !isStopping, timers.hasHeld(.noHungOrphan(name), for: Self.progressShowsWithin, &pass) else {
      return
    }
    var longest = Duration.zero
    for entry in places.flatMap(\.tasks) where entry.isHung && !isSilent(entry.task.node) {
      // A tolerated pause of its database also stops all progress.
      guard timers.hasHeld(.failed(entry.task.id), for: settings.nodeLostAfter, &pass) else { continue }
      let failing = timers.duration(of: .failed(entry.task.id))
      guard failing > longest else { continue }
      longest = failing
      hungTask = entry.task.id
    }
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
    // A node that does not report whom it hears shows no such cut.
    let unheard = input.reports[newest.task.node]?.unheard ?? []
    return !unheard.contains(original.task.node)
  }

  /// Whether a task has the right node and revision. A paused rollout keeps its old revision.
  func mayStay(_ entry: Place.Entry) -> Bool {
    entry.standing.isGood || entry.standing == .outdated && service.rollout?.isPaused == true
  }

  /// Whether the newest task has no other purpose than to stand in for the original.
  private func mayWin(_ original: Place.Entry, over newest: Place.Entry, _ timers: Timers) -> Bool {
    guard original.task.revision == newest.task.revision, obstacleToOverlap == nil, !service.hasHostPort
    else { return false }
    if isStaleCache(original, before: newest) { return false }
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
  /// Whether the task's node is ready, and reports a container that runs.
  var isSeenRunning: Bool {
    switch phase {
    case .starting?, .healthy?, .serving?, .unhealthy?: standing != .lost
    case nil, .preparing?, .ended?: false
    }
  }

  /// Whether the task is on its way to serving.
  var isStarting: Bool {
    switch phase {
    case nil, .preparing?, .starting?, .healthy?: standing.holds
    case .serving?, .unhealthy?, .ended?: false
    }
  }
}
