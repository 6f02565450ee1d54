import Cluster
import Timing

extension ServicePlan {
  /// Replaces tasks of older revisions, a few at a time, and completes or aborts the rollout.
  mutating func advanceRollout(_ timers: inout Timers, _ pass: inout ControllerPass) {
    guard let rollout = service.rollout, rollout.isMoving || hasStragglers else { return }
    if rollout.phase == .updating, isFallbackBroken { report(.formerVersionFails) }
    if newFailures > 0 {
      report(.failed(count: newFailures))
      if isBeyondTolerance(rollout.failures + newFailures), abortRollout(because: lastFailure) {
        return
      }
    }
    var present = 0
    var updated = 0
    for place in places where isPresent(place) {
      present += 1
      if isUpdated(place) { updated += 1 }
    }
    guard rollout.isMoving else {
      return replaceOutdated(among: present, updated: updated, &timers, &pass)
    }
    if let abandoned, isBeyondTolerance(rollout.failures + newFailures + abandoned.count),
      abortRollout(because: abandoned.lastMessage)
    {
      return
    }
    if let failure = wrongListener(in: rollout), abortRollout(because: failure) { return }
    let isTooMany = isBeyondTolerance(rollout.failures + newFailures + 1)
    let mayMove = !isTooMany || rollout.phase != .updating || policy.failureAction == .proceed
    if let failure = missingImage(mayMove: mayMove), isTooMany,
      abortRollout(because: failure)
    {
      return
    }
    // Only failures count while the rollout waits for its group.
    guard !rollout.isFinished else {
      return replaceOutdated(among: present, updated: updated, &timers, &pass)
    }
    // No place can be updated.
    if present == 0, !places.isEmpty, missing == 0 { return }
    if updated == present, isQuiet, !awaitsOwnChecks, places.count >= input.state.desiredTasks(of: service) {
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
      abortRollout(because: "no progress for \(DurationText(patience))")
    {
      return
    }
    replaceOutdated(among: present, updated: updated, &timers, &pass)
  }

  /// A place that waits for a lost node or for capacity does not block the rollout. One that is about to
  /// start elsewhere does, and so does a takeover from a leaving task: capacity is checked only after that.
  private func isPresent(_ place: Place) -> Bool {
    !place.tasks.allSatisfy { $0.standing == .lost || $0.standing == .leaving }
      || add.contains { $0.slot == place.slot }
      || place.tasks.dropLast().contains { $0.standing == .leaving }
  }

  private func isUpdated(_ place: Place) -> Bool {
    place.tasks.allSatisfy {
      $0.standing.isServing && contribution(of: $0) == .serves || $0.standing.isAbandoned
    }
  }

  /// The abandoned tasks that this pass keeps; nil if there are none.
  private var abandoned: (count: Int, lastMessage: FailureText)? {
    var found: (count: Int, lastMessage: FailureText)?
    for place in places {
      for entry in place.tasks {
        guard case .abandoned(let message) = entry.standing, !remove.contains(entry.task.id) else { continue }
        found = ((found?.count ?? 0) + 1, message)
      }
    }
    return found
  }

  /// Describes a task of the new version that listens in the wrong place. All others would too, so no ratio applies.
  /// A restart or a rollback starts a version that has served, so its task can only be slow.
  private func wrongListener(in rollout: Rollout) -> FailureText? {
    guard rollout.phase == .updating else { return nil }
    for place in places {
      for entry in place.tasks where entry.standing.isGood && entry.phase == .healthy {
        guard report(of: entry.task)?.listensElsewhere == true, service.differs(from: rollout.from) else {
          continue
        }
        return portDiagnosis(of: entry.task).map { "\($0)" }
      }
    }
    return nil
  }

  func portDiagnosis(of task: DesiredTask) -> String? {
    report(of: task).flatMap { PortDiagnosis(of: [(task.revision, $0)], in: service).text() }
  }

  func report(of task: DesiredTask) -> TaskReport? {
    input.reports[task.node]?.tasks.first { $0.task == task.id }
  }

  /// Whether outdated tasks remain after the rollout: their node was lost, and no other had capacity.
  private var hasStragglers: Bool {
    switch service.rollout?.phase {
    case .completed?, .rolledBack?: places.contains { $0.tasks.contains { $0.standing == .outdated } }
    case .updating?, .rollingBack?, .paused?, nil: false
    }
  }

  /// Starts replacing as many places as the parallelism allows.
  private mutating func replaceOutdated(
    among present: Int, updated: Int, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    guard input.state.awaitedVolume(of: name, revision: service.revision) == nil else { return }
    var idle = 0
    var serving = 0
    for place in places where place.isOutdated {
      switch contribution(of: place) {
      case .nothing, .starting:
        // A task that an earlier rollout has just started gets no traffic. It is replaced at once, and counts as
        // missing until its successor serves.
        guard replace(place, &pass) else { return }
        idle += 1
      case .serves: serving += 1
      case .unreachable, .unknown: break
      }
    }
    let inProgress = present + missing - serving - updated
    let limit = policy.parallelism == 0 ? Int.max : policy.parallelism
    guard serving > 0, inProgress < limit, !isEarlyPassInDoubt else { return }
    if updated > 0, !timers.hasHeld(.rolloutMayGoOn(name, updated: updated), for: policy.delay, &pass) {
      return
    }
    // A place whose successor would have to wait for an earlier container keeps its task until then.
    let candidates = places.filter { place in
      place.isOutdated && contribution(of: place) == .serves
        && (policy.order == .startFirst || !input.hasOrphan(of: name, slot: place.slot, on: place.node))
    }
    var batch = limit - inProgress
    // With `start-first`, the last task's successor may start: see `isKeptInReserve`.
    if policy.order == .stopFirst, restsOnEarlyPasses { batch = min(batch, serving - 1) }
    for place in prepared(candidates, besides: missing + idle, atMost: batch, &pass) {
      guard replace(place, &pass) else { return }
    }
  }

  private var awaitedImage: String? { input.state.awaitedImage(of: name) }

  /// Up to `limit` places whose tasks may stop now. Their successors must fit on nodes that have the new
  /// image, after reserving capacity for `vacant` other places, whose tasks may still be stopping.
  private func prepared(
    _ places: [Place], besides vacant: Int, atMost limit: Int, _ pass: inout ControllerPass
  ) -> [Place] {
    guard let image = awaitedImage else { return Array(places.prefix(limit)) }
    var chosen: [Place] = []
    var next = scheduler
    for count in 0..<vacant where service.specification.mode != .global {
      // More places are vacant than one pass can fill; they come first.
      guard count < Self.startsAtOnce else { return [] }
      guard case .success = next.place(name, service) else { break }
    }
    var problem: Unplaceable?
    // If one task on a node has to wait, so do the others there.
    var waiting: Set<String> = []
    for place in places where chosen.count < limit && !waiting.contains(place.tasks[0].task.node) {
      var trial = next
      switch nextNode(for: place, in: &trial) {
      case .success(let node) where holds(image, on: node):
        chosen.append(place)
        next = trial
        continue
      case .success: break
      case .failure(let unplaceable): problem = problem ?? unplaceable
      }
      waiting.insert(place.tasks[0].task.node)
    }
    if chosen.isEmpty, let problem { pass.note(problem) }
    return chosen
  }

  /// The pull error on a node that would run an outdated task's successor.
  ///
  /// - Parameter mayMove: whether a place may move to a node that has the image. The place of a service with
  ///   a single task always may.
  private mutating func missingImage(mayMove: Bool) -> FailureText? {
    guard input.hasImageFailures, let image = awaitedImage else { return nil }
    let failing = input.reports.keys.filter { report(of: image, on: $0)?.failure != nil }
    guard !failing.isEmpty else { return nil }
    if mayMove || input.state.desiredTasks(of: service) == 1 {
      // Repeated in every pass, or the avoidance could expire while a slow predecessor stops.
      for node in failing where !places.contains(where: { staysWithData($0) == node }) { avoid(node) }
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

  /// The node for a place's next task. It is the same for all places on one node.
  private func nextNode(for place: Place, in trial: inout Scheduler) -> Result<String, Unplaceable> {
    if let node = place.node ?? staysWithData(place) { return .success(node) }
    trial.release(place.tasks[0].task)
    return trial.place(name, service, slot: place.slot)
  }

  /// The node that an outdated place must not leave for an image, because the only copy of its data is there.
  private func staysWithData(_ place: Place) -> String? {
    let entry = place.tasks[0]
    return entry.standing == .outdated && hasOnlyCopy(entry.task) ? entry.task.node : nil
  }

  /// A node that has not reported the image does not hold it. The update then waits, and the old tasks serve on.
  private func holds(_ image: String, on node: String) -> Bool {
    report(of: image, on: node)?.isThere ?? false
  }

  /// The node's report on the new image, once the node has applied the revision.
  private func report(of image: String, on node: String) -> ImageReport? {
    guard let applied = input.reports[node]?.appliedIndex, applied >= service.revision else {
      return nil
    }
    return input.reports[node]?.images.first { $0.image == image }
  }

  /// Replaces a place's task with the new revision. Returns false if no node has capacity, or its volumes.
  private mutating func replace(_ place: Place, _ pass: inout ControllerPass) -> Bool {
    guard !lacksVolumes else { return false }
    let task = place.tasks[0].task
    // An ended task need not wait for its successor.
    if place.tasks[0].phase?.hasEnded == true || policy.order == .stopFirst {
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

  /// Applies the policy's failure action. Returns whether that ends the rollout.
  private mutating func abortRollout(because reason: FailureText) -> Bool {
    guard let event = input.state.event(onFailureOf: name, because: reason) else { return false }
    report(event)
    // The next pass decides again, under the new phase.
    discardAssignments()
    return true
  }
}

extension ControllerInput {
  /// Whether any node reports that it cannot pull an image.
  fileprivate var hasImageFailures: Bool {
    reports.values.contains { $0.images.contains { $0.failure != nil } }
  }
}
