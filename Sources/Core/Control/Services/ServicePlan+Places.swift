import Cluster
import Raft

// MARK: Places: failed, lost, leaving, taken over

extension ServicePlan {
  private static let noticedWithin = Duration.seconds(20)

  mutating func settlePlaces(_ timers: inout Timers, _ pass: inout ControllerPass) {
    // Replacing a surplus task of a pinned service would start a second writer on its volumes.
    let survivor = survivingSlot
    let fallback = fallback
    for place in places where survivor == nil || place.slot == survivor {
      let newest = place.tasks[place.tasks.count - 1]
      for entry in place.tasks { keepTimers(of: entry, &timers) }
      if let fallback, withdrawUnproven(from: place, for: fallback) { continue }
      if stopHungOriginal(in: place) || stopReturnedOriginal(in: place) { continue }
      if moveUnnoticed(newest, in: place, &timers, &pass) { continue }
      if isLeavingData(place) {
        drop(newest.task)
      } else if place.tasks.count > 1 {
        settleTakeover(place, newest, &timers, &pass)
      } else {
        settle(newest, in: place, &timers, &pass)
      }
    }
  }

  /// A hung task that has a successor goes, whatever that does. Returns whether the place had one. A successor that has
  /// failed at the task's locks is left to `settleTakeover`, which also gives the slot its attempts back.
  private mutating func stopHungOriginal(in place: Place) -> Bool {
    guard let hung = place.tasks.dropLast().first(where: { $0.task.id == hungTask }),
      let newest = place.tasks.last,
      !newest.standing.isFailed || newest.mayRecover
    else { return false }
    drop(hung.task)
    return true
  }

  /// A single task that was replaced while nobody reached its node goes as soon as that node reports it, without waiting
  /// until the replacement serves. Returns whether the place had one.
  private mutating func stopReturnedOriginal(in place: Place) -> Bool {
    guard place.tasks.count > 1, policy.order == .stopFirst,
      obstacleToOverlap == .stopFirst || obstacleToOverlap == .noPort,
      let newest = place.tasks.last, newest.standing.holds,
      let original = place.tasks.dropLast().first(where: \.isSeenRunning)
    else { return false }
    drop(original.task)
    return true
  }

  private func keepTimers(of entry: Place.Entry, _ timers: inout Timers) {
    // Time on a lost node counts as healthy: a reboot is not a failure of a task that had run for months.
    if !entry.standing.isFailed || entry.mayRecover { _ = timers.duration(of: .healthy(entry.task.id)) }
    // The exception is a task that had failed before the node was lost.
    if entry.mayRecover || entry.standing == .lost && hadFailed(entry) {
      _ = timers.duration(of: .failed(entry.task.id))
    }
    if entry.isStarting { _ = timers.duration(of: .starting(entry.task.id)) }
  }

  /// A manager whose disk hangs still reports, so its node is not lost, but it may learn of no new task. Returns whether
  /// such a task has been given to another node.
  private mutating func moveUnnoticed(
    _ entry: Place.Entry, in place: Place, _ timers: inout Timers, _ pass: inout ControllerPass
  ) -> Bool {
    guard entry.phase == nil, mayStay(entry) else { return false }
    let task = entry.task
    guard let report = input.reports[task.node], report.appliedIndex < task.id.placedAt,
      place.node == nil, survey.pinnedNode == nil, !isNeverRestarted,
      // An older task keeps the place meanwhile, unless its node has not noticed that one either, or the site has left it.
      !place.tasks.dropLast().contains(where: {
        $0.standing.holds && $0.phase != nil && !isLeftBehind($0.task)
      }),
      timers.hasHeld(.starting(task.id), for: max(Self.noticedWithin, settings.nodeLostAfter), &pass)
    else { return false }
    avoid(task.node)
    var trial = scheduler
    guard case .success(let node) = trial.place(name, service, slot: task.slot, revision: task.revision),
      node != task.node,
      start(slot: task.slot, on: node, revision: task.revision, attempt: task.attempt, &pass)
    else { return false }
    drop(task)
    return true
  }

  /// Whether the node's last report showed the task as ended or unhealthy.
  private func hadFailed(_ entry: Place.Entry) -> Bool {
    switch entry.phase {
    case .ended?, .unhealthy?: true
    case .serving?, .healthy?, .starting?, .preparing?, nil: false
    }
  }

  /// The newest task takes over from the older ones once it serves, unless one of them recovers first.
  private mutating func settleTakeover(
    _ place: Place, _ newest: Place.Entry, _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) {
    let older = place.tasks.dropLast()
    // A task that has finished meanwhile needs no successor, once that is committed.
    if let finished = older.first(where: { $0.standing == .finished }) {
      guard finished.task.isDone else { return }
      for other in place.tasks where other.task.id != finished.task.id { drop(other.task) }
      return
    }
    // Remove a paused rollout's task if it gets no traffic: the place may have to move with its old revision.
    if service.rollout?.isPaused == true, newest.task.revision == service.revision,
      older.contains(where: { $0.task.revision != service.revision }),
      contribution(of: newest) == .nothing
    {
      return drop(newest.task)
    }
    for old in older where hasRecovered(old, before: newest, timers) {
      if mayStop(newest, successor: .works, &timers, &pass) { drop(newest.task) }
      return
    }
    // While a rollout is paused the old revision keeps its places, so a task that moves one also takes over.
    let moves =
      newest.standing == .outdated && !service.isUpdating
      && !older.contains(where: \.standing.isGood)
    let serves =
      (newest.standing.isServing || moves) && contribution(of: newest) == .serves
      && !awaitsCache(of: newest, replacing: older) && !needsOwnCheck(newest)
    switch newest.standing {
    case _ where serves:
      for old in older where !staysForVisitors(old) && mayStop(old, successor: .works, &timers, &pass) {
        if isKeptInReserve(old) { continue }
        if !awaitsReturn(of: old, replacedBy: newest, &timers, &pass) { drop(old.task) }
      }
    case .good,
      .outdated where moves:
      for old in older where old.standing.isFailed && mayStop(old, successor: .starts, &timers, &pass) {
        drop(old.task)
      }
    case .abandoned(let message):
      let goesOn = policy.failureAction == .proceed && service.isUpdating
      guard !goesOn, older.contains(where: \.standing.holds) else {
        for old in older where old.standing != .lost { drop(old.task) }
        break
      }
      // The older task keeps the place. A retry is allowed after a delay.
      guard mayMoveAgain(after: newest.task, &timers, &pass) else { break }
      drop(newest.task)
      countFailure(of: newest.task, message)
    case .failed(let message):
      noteSetback(of: newest.task)
      let isOutdated = newest.task.revision != service.revision && older.contains(where: \.standing.holds)
      let isRefused =
        scheduler.avoids(newest.task.node, for: name)
        && older.contains { $0.standing == .good(serving: true) }
      if isOutdated || isRefused {
        // The failed task is outdated, or failed on the node that it was moving to. The older task keeps the
        // place, and the move is not retried at once.
        if isRefused || !service.isUpdating {
          guard mayMoveAgain(after: newest.task, &timers, &pass) else { break }
          avoid(newest.task.node)
        }
        drop(newest.task)
      } else if !newest.mayRecover, let old = older.first(where: \.mayRecover),
        mayStop(old, successor: .hasFailed, &timers, &pass)
      {
        drop(old.task)
        // An empty place is filled anew, with all its attempts. In a paused update it would lose its revision.
        guard service.rollout?.isPaused != true else { break }
        drop(newest.task)
        countFailure(of: newest.task, message)
      } else {
        for old in older where old.standing.isFailed && (!old.mayRecover || newest.mayRecover) {
          if mayStop(old, successor: .works, &timers, &pass) { drop(old.task) }
        }
        replaceFailed(newest, message, in: place, &timers, &pass)
      }
    // A global service's place waits for its node, and is removed when the node is no longer eligible.
    case .lost where place.node != nil:
      break
    case .leaving where place.node != nil:
      for entry in place.tasks where !staysForVisitors(entry) { drop(entry.task) }
    case .lost, .leaving, .outdated, .finished:
      giveBack(place, newest, to: older, &pass)
    }
  }

  /// Handles a successor that is itself no longer desired. The place returns to an older task, unless only
  /// the successor serves.
  private mutating func giveBack(
    _ place: Place, _ newest: Place.Entry, to older: ArraySlice<Place.Entry>,
    _ pass: inout ControllerPass
  ) {
    let holders = older.filter(\.standing.holds)
    if holders.contains(where: { contribution(of: $0) == .serves }) { return drop(newest.task) }
    switch contribution(of: newest) {
    case .serves:
      for old in older where !old.standing.isGood { drop(old.task) }
    case .unknown:
      break
    case .unreachable, .starting, .nothing:
      if !holders.isEmpty || older.contains(where: \.mayRecover)
        || start(slot: place.slot, on: place.node, revision: fallback ?? service.revision, &pass)
      {
        drop(newest.task)
      }
    }
  }

  private mutating func settle(
    _ entry: Place.Entry, in place: Place, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    var task: DesiredTask { entry.task }
    switch entry.standing {
    case .finished where task.isDone && service.specification.waitsAfterSuccess:
      pass.note(
        .restartUnstated,
        "\(name) has exited with 0, and its stack file does not say whether to run it again",
        subject: "\(name)")
    case .good, .finished, .abandoned, .outdated:
      break
    case .failed(let message):
      noteSetback(of: task)
      replaceFailed(entry, message, in: place, &timers, &pass)
    case .lost:
      // A global task waits for its node, and is recreated there if it is outdated by then. Any other task
      // moves to another node if one fits.
      guard place.node == nil else {
        if task.revision != revision(inPlaceOf: task) { drop(task) }
        return
      }
      guard mayStartAgain(task), !awaitsLostNode(of: task, &pass) else { return }
      // Keep the lost task: if its node returns first, it serves until the replacement does.
      guard !service.isUpdating || hasRoomBesidesMissing(inPlaceOf: task) else { return }
      scheduler.release(task)
      let next = isNeverRestarted ? service.revision : revision(inPlaceOf: task)
      _ = start(slot: task.slot, on: nil, revision: next, &pass)
    case .leaving:
      guard mayStartAgain(task) else { return }
      if place.node != nil {
        if !staysForVisitors(entry) { drop(task) }
      } else {
        guard !service.isUpdating || hasRoomBesidesMissing(inPlaceOf: task) else { return }
        move(entry, revision: service.isUpdating ? service.revision : revision(inPlaceOf: task), &pass)
      }
    }
  }

  private func staysForVisitors(_ entry: Place.Entry) -> Bool {
    entry.standing == .leaving && input.state.isNeededByVisitors(entry.task)
  }

  private var isNeverRestarted: Bool { service.isNeverRestarted }

  /// Whether another task may take this one's place, for whatever reason it would move.
  func mayStartAgain(_ task: DesiredTask) -> Bool {
    guard service.specification.restart.condition == .none, !hasNewRevision(for: task) else { return true }
    let isNodeUsable = input.state.nodes[task.node]?.takesTasks ?? false
    return !isNeverRestarted && (!isNodeUsable || input.standing(of: task, in: service) == .lost)
  }

  /// Whether an update is to replace the task. A paused one leaves it alone.
  func hasNewRevision(for task: DesiredTask) -> Bool {
    task.revision != service.revision && service.rollout?.isPaused != true
  }

  private mutating func replaceFailed(
    _ entry: Place.Entry, _ message: FailureText, in place: Place, _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) {
    let task = entry.task
    if let node = place.node, !takes(node) {
      // The node is no longer eligible for the global service.
      drop(task)
      return
    }
    // Both timers are read in every pass, so that neither is forgotten. Their difference is the task's
    // healthy lifetime.
    let healthy = timers.duration(of: .healthy(task.id))
    let failing = timers.duration(of: .failed(task.id))
    guard mayRestart(task, &timers, &pass) else { return }
    let history = FailureHistory(
      attempt: task.attempt, life: Duration(nanoseconds: healthy.nanoseconds - failing.nanoseconds),
      leading: input.now - input.leadingSince, isOwn: task.id.placedAt > input.watchedAfter, failing: failing,
      restart: service.specification.restart)
    let isAtLimit = history.isAtLimit { timers.hasHeld(.failed(task.id), for: $0, &pass) }
    // A task that keeps failing gets the new revision early, which may fix it. Beside a task that still runs, or
    // without the old revision's data, only the new revision can take over during a rollout.
    let getsNewRevision =
      history.failsAgain(monitor: policy.monitor) || isAtLimit
      || entry.mayRecover && mayRunBesideFailedTask && policy.order == .startFirst
      || !hasNodeWithData(for: task.revision)
    let mayUpdate = service.isUpdating && !lacksVolumes
    let revision = getsNewRevision && mayUpdate ? service.revision : revision(inPlaceOf: task)
    let attempt = revision == task.revision ? history.nextAttempt : 0
    guard !isAtLimit || attempt == 0 else {
      pass.note(
        .taskRestartLimit,
        "\(name) slot \(task.slot) failed \(attempt) times and is not restarted: \(message)",
        subject: "\(name)")
      return
    }
    guard startReplacement(for: entry, in: place, revision: revision, attempt: attempt, &timers, &pass) else {
      return
    }
    // A node's fault counts against neither the rollout nor the restart limit while another node takes the task.
    let last = add.count - 1
    if scheduler.isFailing(task.node, for: name), !scheduler.isFailing(add[last].node, for: name),
      !scheduler.isFailingWidely(name)
    {
      add[last].attempt = min(attempt, task.attempt)
    } else {
      countFailure(of: task, message)
    }
    add[last].followsUncountedFailure = add[last].attempt == 0
  }

  /// Repeated failures may be the node's fault, such as a full disk, so other nodes are preferred for a
  /// while. Crashes alone do not take a service away from the only copy of its data.
  private mutating func noteSetback(of task: DesiredTask) {
    if task.attempt >= 2, !hasOnlyCopy(task) { avoid(task.node) }
  }

  mutating func avoid(_ node: String) {
    scheduler.avoid(node, for: name, until: input.now + settings.rebalanceAfter)
  }

  /// Delays the retry of a failed takeover, which could otherwise loop without pause.
  private func mayMoveAgain(after task: DesiredTask, _ timers: inout Timers, _ pass: inout ControllerPass)
    -> Bool
  {
    let pause =
      service.isUpdating ? service.specification.restart.delay : settings.rebalanceAfter
    return timers.hasHeld(.failed(task.id), for: pause, &pass)
  }

  /// The revision of a replacement task. During a running or paused rollout, a crashed or lost task keeps its
  /// revision, so that failures do not speed the rollout up. With a fallback, only a task that serves keeps it.
  func revision(inPlaceOf task: DesiredTask) -> UInt64 {
    if let fallback, input.index.phase(of: task) != .serving { return fallback }
    return switch service.rollout?.phase {
    case .updating?, .paused?: service.template(of: task.revision) == nil ? service.revision : task.revision
    case .completed?, .rollingBack?, .rolledBack?, nil: service.revision
    }
  }

  /// Whether one more task fits besides those that the update has just stopped. Their capacity must not go to
  /// a task of the old revision.
  private func hasRoomBesidesMissing(inPlaceOf task: DesiredTask) -> Bool {
    // If many are missing the service was scaled, and trying them all would take too long.
    guard (1...10).contains(missing) else { return true }
    var trial = scheduler
    trial.release(task)
    return (0...missing).allSatisfy { _ in
      if case .success = trial.place(name, service) { true } else { false }
    }
  }

  /// How many places are to be filled yet.
  var missing: Int { max(0, input.state.desiredTasks(of: service) - places.count) }

  /// The revision for an added place: the previous one while a rollout is paused.
  var revisionOfNewPlaces: UInt64 {
    if let fallback { return fallback }
    // An obstacle bars the fallback.
    if service.activeFallback != nil { return service.revision }
    guard case .paused? = service.rollout?.phase, let previous = service.previousRevision,
      service.template(of: previous) != nil
    else { return service.revision }
    return previous
  }

  private func takes(_ node: String) -> Bool {
    guard let node = input.state.nodes[node] else { return false }
    return node.takesTasks && node.satisfies(service.specification.placement.constraints)
  }

  /// The first replacement is immediate, further ones wait for the policy's delay.
  private func mayRestart(_ task: DesiredTask, _ timers: inout Timers, _ pass: inout ControllerPass) -> Bool {
    let delay = task.attempt == 0 ? Duration.zero : service.specification.restart.delay
    return timers.hasHeld(.failed(task.id), for: delay, &pass)
  }

  /// A task is counted when it is replaced, so that each failure counts once.
  private mutating func countFailure(of task: DesiredTask, _ message: FailureText) {
    guard task.revision == service.revision, let rollout = service.rollout, rollout.isMoving else { return }
    // A task from before the update says nothing about its rollback. One power cut would start and pause that.
    if case .rollingBack = rollout.phase, task.id.placedAt < rollout.from { return }
    newFailures += 1
    lastFailure = portDiagnosis(of: task).map { "\(message); \($0)" } ?? message
  }
}

extension ServiceState {
  /// A task of such a service may have begun its work, so only a new revision takes its place. A server has no
  /// work that could be repeated, and keeps its failover.
  var isNeverRestarted: Bool { specification.restart.condition == .none && !specification.isServer }
}
