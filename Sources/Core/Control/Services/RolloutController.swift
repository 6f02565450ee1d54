import Cluster
import PlantedBugs
import Raft

extension ServicePlan {
  /// Replaces tasks of older revisions, a few at a time, and ends or gives up the rollout.
  mutating func advanceRollout(_ timers: inout Timers, _ pass: inout ControllerPass) {
    guard let rollout = service.rollout, rollout.isMoving || hasStragglers else { return }
    if newFailures > 0 {
      report(.failed(count: newFailures))
      if isBeyondTolerance(rollout.failures + newFailures), abortRollout(rollout, because: lastFailure) { return }
    }
    // What waits for a lost node, or for room, holds up nothing; what is about to start elsewhere does. So does a
    // takeover from a task that has to leave: room is looked for only when that is settled.
    let present = places.filter { place in
      !place.tasks.allSatisfy { $0.standing == .lost || $0.standing == .leaving }
        || add.contains { $0.slot == place.slot }
        || place.tasks.dropLast().contains { $0.standing == .leaving }
    }
    let updated = present.count { place in
      place.tasks.allSatisfy {
        $0.standing.isServing && contribution(of: $0.task) == .serves || $0.standing.isAbandoned
      }
    }
    guard rollout.isMoving else {
      return replaceOutdated(among: present, updated: updated, &timers, &pass)
    }
    let abandoned = places.flatMap(\.tasks).filter { $0.standing.isAbandoned && !remove.contains($0.task.id) }
    if case .abandoned(let message)? = abandoned.last?.standing,
      isBeyondTolerance(rollout.failures + newFailures + abandoned.count), abortRollout(rollout, because: message)
    {
      return
    }
    let isTooMany = isBeyondTolerance(rollout.failures + newFailures + 1)
    let mayMove = !isTooMany || rollout.phase != .updating || policy.failureAction == .proceed
    if let failure = missingImage(mayMove: mayMove), isTooMany,
      abortRollout(rollout, because: failure)
    {
      return
    }
    // None can be tried.
    if present.isEmpty, !places.isEmpty, missing == 0 { return }
    if updated == present.count, isQuiet, places.count >= input.state.desiredTasks(of: service) {
      // Watch the last ones for a while before the update counts as a success.
      if timers.hasHeld(
        .rolloutComplete(name, to: rollout.to), for: places.isEmpty ? .zero : policy.monitor, &pass)
      {
        report(.completed)
      }
      return
    }
    let patience = settings.progressWithin + policy.delay
    if timers.hasHeld(.rolloutStalled(name, to: rollout.to, updated: updated), for: patience, &pass),
      abortRollout(rollout, because: "no progress for \(patience.milliseconds / 1_000) s")
    {
      return
    }
    replaceOutdated(among: present, updated: updated, &timers, &pass)
  }

  /// Whether something stayed behind when the rollout ended: its node was lost then, and there was no room elsewhere.
  private var hasStragglers: Bool {
    switch service.rollout?.phase {
    case .completed?, .rolledBack?: places.contains { $0.tasks.contains { $0.standing == .outdated } }
    case .updating?, .rollingBack?, .paused?, nil: false
    }
  }

  /// Starts on as many places as may change at the same time.
  private mutating func replaceOutdated(
    among places: [Place], updated: Int, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    let outdated = places.filter { $0.tasks.count == 1 && $0.tasks[0].standing == .outdated }
    // What an earlier rollout has only just started serves nobody: it is replaced at once, and counts as missing until
    // what comes after it serves.
    let idle = outdated.filter { [.nothing, .starting].contains(contribution(of: $0)) }
    let serving = outdated.filter { contribution(of: $0) == .serves }
    let inProgress = places.count + missing - serving.count - updated
    let limit = policy.parallelism == 0 || planted(.rolloutAllAtOnce) ? Int.max : policy.parallelism
    for place in idle { guard replace(place, &pass) else { return } }
    guard !serving.isEmpty, inProgress < limit else { return }
    if updated > 0, !timers.hasHeld(.rolloutMayGoOn(name, updated: updated), for: policy.delay, &pass) {
      return
    }
    for place in prepared(serving, besides: missing + idle.count, atMost: limit - inProgress, &pass) {
      guard replace(place, &pass) else { return }
    }
  }

  private var awaitedImage: String? {
    input.state.featureLevel >= .fetchesImages && !planted(.imageNotAwaited)
      ? input.state.awaitedImage(of: name) : nil
  }

  /// The places whose tasks may stop now, so many at most: there is room for all that comes after them, on nodes that
  /// have the new image, besides that for `vacant` others, whose tasks may still be ending.
  private func prepared(
    _ places: [Place], besides vacant: Int, atMost limit: Int, _ pass: inout ControllerPass
  ) -> [Place] {
    guard let image = awaitedImage else { return Array(places.prefix(limit)) }
    var chosen: [Place] = []
    var next = scheduler
    for count in 0..<vacant where service.specification.mode != .global {
      // More than one look starts: those come first.
      guard count < Self.startsAtOnce else { return [] }
      guard case .success = next.place(name, service) else { break }
    }
    var problem: Unplaceable?
    // What one task on a node has to wait for, the others there wait for too.
    var waiting: Set<String> = []
    for place in places where chosen.count < limit && !waiting.contains(place.tasks[0].task.node) {
      var trial = next
      switch nextNode(for: place, in: &trial) {
      case .success(let node) where report(of: image, on: node)?.isThere == true:
        chosen.append(place)
        next = trial
        continue
      case .success: break
      case .failure(let unplaceable): problem = problem ?? unplaceable
      }
      waiting.insert(place.tasks[0].task.node)
    }
    if chosen.isEmpty, let problem { pass.note(problem.description) }
    return chosen
  }

  /// Why a node cannot have the new image that an outdated task's place would go on with.
  ///
  /// - Parameter mayMove: whether a place leaves its node for one that has the image though there are several. What has
  ///   only one place always does.
  private mutating func missingImage(mayMove: Bool) -> String? {
    guard let image = awaitedImage else { return nil }
    if mayMove || input.state.desiredTasks(of: service) == 1 {
      // At every look: a task whose predecessor takes long to end would find its place there after all.
      for node in input.reports.keys where report(of: image, on: node)?.failure != nil { avoid(node) }
    }
    var seen: Set<String> = []
    for place in places where place.tasks[0].standing == .outdated {
      var trial = scheduler
      if seen.insert(place.tasks[0].task.node).inserted,
        let next = try? nextNode(for: place, in: &trial).get(),
        let failure = report(of: image, on: next)?.failure
      {
        return failure
      }
    }
    return nil
  }

  /// Where what comes after a place's task would run: the same for all places with a task on the same node.
  private func nextNode(for place: Place, in trial: inout Scheduler) -> Result<String, Unplaceable> {
    if let node = place.node { return .success(node) }
    trial.release(place.tasks[0].task)
    return trial.place(name, service, slot: place.slot)
  }

  /// What a node has said of the new image since it knows of it.
  private func report(of image: String, on node: String) -> ImageReport? {
    guard let applied = input.reports[node, \.appliedIndex], applied >= service.revision else {
      return nil
    }
    return input.reports[node, \.images]?.first { $0.image == image }
  }

  /// Lets the new revision into a place; says whether there was room for it.
  private mutating func replace(_ place: Place, _ pass: inout ControllerPass) -> Bool {
    let task = place.tasks[0].task
    // Whatever is over already has nobody to wait for.
    if case .ended? = input.phase(of: task) {
      drop(task)
    } else if policy.order == .stopFirst {
      drop(task)
    } else {
      scheduler.release(task)
      return start(slot: place.slot, on: place.node, revision: service.revision, &pass)
    }
    return true
  }

  private func isBeyondTolerance(_ failures: Int) -> Bool {
    failures * 1_000 > policy.maximumFailurePermille * max(places.count + missing, 1)
  }

  /// Does what the policy says about a failed rollout; says whether the rollout ends so.
  private mutating func abortRollout(_ rollout: Rollout, because reason: String) -> Bool {
    switch (policy.failureAction, rollout.phase) {
    case (.proceed, _): return false
    case (.rollBack, .updating):
      // Two services at one port would keep the load balancers from every change.
      if let holder = input.state.holder(ofPortsOf: rollout.from, of: name) {
        report(.paused(reason: "\(reason); it does not go back, because \(holder)"))
      } else {
        report(.rollBack(reason: reason))
      }
    case (.rollBack, _), (.pause, _): report(.paused(reason: reason))
    }
    // The next look decides anew, under the new phase.
    discardAssignments()
    return true
  }
}
