import Cluster
import PlantedBugs
import Raft

// MARK: Places: failed, lost, leaving, taken over

extension ServicePlan {
  mutating func settlePlaces(_ timers: inout Timers, _ pass: inout ControllerPass) {
    // Replacing a surplus task of a pinned service would start a second writer on its volumes.
    let survivor = survivingSlot
    for place in places where survivor == nil || place.slot == survivor {
      guard let newest = place.tasks.last else { continue }
      // A while in which its node was lost counts: a reboot is no failure of a task that had run for months.
      if !newest.standing.isFailed { _ = timers.duration(of: .healthy(newest.task.id)) }
      // …but not one of a task that had failed by then.
      if newest.standing == .lost, hadFailed(newest.task) {
        _ = timers.duration(of: .failed(newest.task.id))
      }
      if isLeavingData(place) {
        drop(newest.task)
      } else if place.tasks.count > 1 {
        settleTakeover(place, newest, &timers, &pass)
      } else {
        settle(newest.task, newest.standing, in: place, &timers, &pass)
      }
    }
  }

  /// Whether that was the last word of its node.
  private func hadFailed(_ task: Task) -> Bool {
    switch input.phase(of: task) {
    case .ended?, .unhealthy?: true
    case .serving?, .healthy?, .starting?, .preparing?, nil: false
    }
  }

  /// The newest task takes over from the older ones once it serves.
  private mutating func settleTakeover(
    _ place: Place, _ newest: (task: Task, standing: Standing), _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) {
    let older = place.tasks.dropLast()
    // What has done its work meanwhile needs no successor, once that is certain.
    if input.state.featureLevel >= .remembersWork,
      let finished = older.first(where: { $0.standing == .finished })
    {
      guard finished.task.isDone else { return }
      for other in place.tasks where other.task.id != finished.task.id { drop(other.task) }
      return
    }
    // What a paused update has left in the middle, and serves nobody, goes: the place may have to move as what it was.
    if service.rollout?.isPaused == true, newest.task.revision == service.revision,
      older.contains(where: { $0.task.revision != service.revision }),
      contribution(of: newest.task) == .nothing
    {
      return drop(newest.task)
    }
    // While a rollout is paused the old revision keeps its places: what moves one of them takes over as well.
    let moves =
      newest.standing == .outdated && service.rollout?.isMoving != true
      && !older.contains(where: \.standing.isGood)
    let serves = (newest.standing.isServing || moves) && contribution(of: newest.task) == .serves
    switch newest.standing {
    case _ where serves || planted(.stoppedBeforeServing):
      for old in older { drop(old.task) }
    case .good,
      .outdated where moves:
      for old in older where old.standing.isFailed { drop(old.task) }
    case .abandoned(let message):
      let goesOn = policy.failureAction == .proceed && service.rollout?.isMoving == true
      guard !goesOn, older.contains(where: \.standing.holds) else {
        for old in older where old.standing != .lost { drop(old.task) }
        break
      }
      // The place stays with the older one. It may be tried again, but not at once.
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
        // It failed as what is no longer wanted, or where it was to be moved to: the place stays with the older one, and is
        // not moved there again at once.
        if isRefused || service.rollout?.isMoving != true {
          guard mayMoveAgain(after: newest.task, &timers, &pass) else { break }
          avoid(newest.task.node)
        }
        drop(newest.task)
      } else {
        for old in older where old.standing.isFailed { drop(old.task) }
        replaceFailed(newest.task, message, in: place, &timers, &pass)
      }
    // A global service's place waits for its node, and is gone with its node's fitness.
    case .lost where place.node != nil:
      break
    case .leaving where place.node != nil:
      for entry in place.tasks { drop(entry.task) }
    case .lost, .leaving, .outdated, .finished:
      giveBack(place, newest.task, to: older, &pass)
    }
  }

  /// What was to take over is itself no longer wanted: the place goes back to an older one, unless that one serves
  /// nobody and what was to take over does.
  private mutating func giveBack(
    _ place: Place, _ newest: Task, to older: ArraySlice<(task: Task, standing: Standing)>,
    _ pass: inout ControllerPass
  ) {
    let holders = older.filter(\.standing.holds)
    if holders.contains(where: { contribution(of: $0.task) == .serves }) { return drop(newest) }
    switch contribution(of: newest) {
    case .serves:
      for old in older where !old.standing.isGood { drop(old.task) }
    case .unknown:
      break
    case .unreachable, .starting, .nothing:
      if !holders.isEmpty || start(slot: place.slot, on: place.node, revision: service.revision, &pass) {
        drop(newest)
      }
    }
  }

  private mutating func settle(
    _ task: Task, _ standing: Standing, in place: Place, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    switch standing {
    case .good, .finished, .abandoned, .outdated:
      break
    case .failed(let message):
      noteSetback(of: task)
      replaceFailed(task, message, in: place, &timers, &pass)
    case .lost:
      // A global task waits for its node, to be made anew there if it is of an old revision by then; any other goes
      // elsewhere, if there is an elsewhere.
      guard place.node == nil else {
        if task.revision != revision(inPlaceOf: task) { drop(task) }
        return
      }
      // It may only be out of sight: should its node be back before the other one serves, it goes on until then.
      scheduler.release(task)
      guard service.rollout?.isMoving != true || hasRoomBesidesMissing else { return }
      _ = start(slot: task.slot, on: nil, revision: revision(inPlaceOf: task), &pass)
    case .leaving:
      if place.node != nil {
        drop(task)
      } else {
        scheduler.release(task)
        let isMoving = service.rollout?.isMoving == true
        guard !isMoving || hasRoomBesidesMissing else { return }
        let revision = isMoving ? service.revision : revision(inPlaceOf: task)
        _ = start(slot: task.slot, on: nil, revision: revision, &pass)
      }
    }
  }

  private mutating func replaceFailed(
    _ task: Task, _ message: String, in place: Place, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    if let node = place.node, !takes(node) {
      // A global task's place is gone with its node's fitness.
      drop(task)
      return
    }
    // How long it was well before it failed: both are asked at every look, so that neither is forgotten.
    let healthy = timers.duration(of: .healthy(task.id))
    let failing = timers.duration(of: .failed(task.id))
    guard mayRestart(task, &timers, &pass) else { return }
    let (window, limit) = (
      service.specification.restart.window, service.specification.restart.maximumAttempts
    )
    let life = Duration(nanoseconds: healthy.nanoseconds - failing.nanoseconds)
    let ranLongEnough = window > .zero && life >= window
    // What fails again and again is what the new revision may be to mend: nothing is lost by it. A new leader does not
    // know for how long it was well.
    let wasSeen = input.now - input.leadingSince >= window + failing
    // The limit is for so many failures within the window, as Swarm counts them: evenly spread they come less often.
    let isRare = window > .zero && life.nanoseconds >= window.nanoseconds / Int64(max(1, limit))
    // What may have been given up before it led gets one attempt at once, and one more after the window.
    let isTried =
      !wasSeen && (task.attempt <= limit || timers.hasHeld(.failed(task.id), for: window, &pass))
    let isAtLimit = limit > 0 && task.attempt >= limit && !isRare && !isTried
    let failsAgain = task.attempt > 0 && window > .zero && !ranLongEnough && wasSeen
    let isHopeless = (failsAgain || isAtLimit) && service.rollout?.isMoving == true
    let revision = isHopeless ? service.revision : revision(inPlaceOf: task)
    // What fails rarely enough never uses its limit up: a new leader could not tell it from what was given up.
    let next = isRare && limit > 0 ? min(task.attempt, limit - 1) + 1 : task.attempt + 1
    let attempt = ranLongEnough || revision != task.revision ? 0 : next
    guard !isAtLimit || attempt == 0 else {
      pass.note("\(name) slot \(task.slot) failed \(attempt) times and is given up: \(message)")
      return
    }
    scheduler.release(task)
    if start(slot: task.slot, on: place.node, revision: revision, attempt: attempt, &pass) {
      remove.append(task.id)
      countFailure(of: task, message)
    }
  }

  /// What fails again and again may do so because of its node, as with a full disk: others are tried first for a while.
  private mutating func noteSetback(of task: Task) {
    if task.attempt >= 2 { avoid(task.node) }
  }

  mutating func avoid(_ node: String) {
    scheduler.avoid(node, for: name, until: input.now + settings.rebalanceAfter)
  }

  /// What was to take over failed while an older one holds the place: to try that again at once would never end.
  private func mayMoveAgain(after task: Task, _ timers: inout Timers, _ pass: inout ControllerPass) -> Bool {
    let pause =
      service.rollout?.isMoving == true ? service.specification.restart.delay : settings.rebalanceAfter
    return timers.hasHeld(.failed(task.id), for: pause, &pass)
  }

  /// A crash or a loss of the old revision while the new one is rolled out, or was found bad, is no reason to hurry
  /// the new one.
  func revision(inPlaceOf task: Task) -> UInt64 {
    switch service.rollout?.phase {
    case .updating?, .paused?: service.template(of: task.revision) == nil ? service.revision : task.revision
    case .completed?, .rollingBack?, .rolledBack?, nil: service.revision
    }
  }

  /// Whether one more finds room besides what an update has just stopped: that place must not go to one more of the old
  /// revision.
  private var hasRoomBesidesMissing: Bool {
    // More than a few are missing because the service was scaled, and to try them all takes too long.
    guard (1...10).contains(missing) else { return true }
    var trial = scheduler
    return (0...missing).allSatisfy { _ in
      if case .success = trial.place(name, service) { true } else { false }
    }
  }

  /// How many places are to be filled yet.
  var missing: Int { max(0, input.state.desiredTasks(of: service) - places.count) }

  /// Of a place that comes to the others: while a rollout is paused, what served before it.
  var revisionOfNewPlaces: UInt64 {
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
  private func mayRestart(_ task: Task, _ timers: inout Timers, _ pass: inout ControllerPass) -> Bool {
    let delay = task.attempt == 0 ? Duration.zero : service.specification.restart.delay
    return timers.hasHeld(.failed(task.id), for: delay, &pass)
  }

  /// Counted when it is replaced, so that each failure counts once.
  private mutating func countFailure(of task: Task, _ message: String) {
    guard task.revision == service.revision, service.rollout?.isMoving == true else { return }
    newFailures += 1
    lastFailure = message
  }
}
