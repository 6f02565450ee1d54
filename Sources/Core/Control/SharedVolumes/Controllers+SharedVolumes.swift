import Cluster
import Timing

extension Controllers {
  /// A mount notices a fill within a moment, so only a longer absence of the volume's directory counts.
  private static let unfilledPatience = Duration.seconds(2)
  /// A new database or a new cluster network needs a few seconds, so only a longer wait is a problem.
  private static let fillPatience = Duration.seconds(60)
  /// A node that has not taken up an empty volume's fill within this time leaves it to another.
  private static let takeUpPatience = Duration.seconds(20)
  private static let fillRetries = RetryPolicy<Duration>(first: .seconds(2), limit: .seconds(300))
  /// The retries of a fill whose every attempt stops a site.
  private static let stoppingFillRetries = RetryPolicy<Duration>(first: .seconds(60), limit: .seconds(3_600))

  /// Fills the shared volumes that lack their files, and ends the deletions that a primary has carried out.
  mutating func decideSharedVolumes(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for volume in input.state.sharedVolumes.values {
      guard let change = change(of: volume, input, &pass) else { continue }
      let intent = Intent.volume(.shared(source: volume.source, change))
      if case .beginAttempt = change { pass.schedule(intent, input) } else { pass.propose(intent) }
    }
  }

  private mutating func change(
    of volume: SharedVolume, _ input: ControllerInput, _ pass: inout ControllerPass
  )
    -> SharingChange?
  {
    if volume.isDeleted { return isStoreCurrent(volume, input) ? .deleted : nil }
    let conditions = input.reports.keys.compactMap { mount(of: volume, on: $0, input)?.condition }
    if volume.isInForce, conditions.contains(.ready) {
      return volume.fill == nil ? nil : .found(generation: volume.generation, isFilled: true)
    }
    guard let fill = volume.fill else {
      let isMissing =
        conditions.contains(.unfilled)
        && timers.hasHeld(.volumeUnfilled(volume: volume.source), for: Self.unfilledPatience, &pass)
      return isMissing ? .found(generation: volume.generation, isFilled: false) : nil
    }
    guard !input.state.services.users(of: [volume.source]).isEmpty || fill.attempt != nil else { return nil }
    if let failure = fill.lastFailure {
      pass.note(
        .sharingFailed, "volume \(volume.source) could not be shared, which is tried again: \(failure)",
        subject: volume.source)
    }
    guard let attempt = fill.attempt else { return nextAttempt(of: fill, for: volume, input, &pass) }
    return end(of: attempt, for: volume, input, &pass).map { .endStep(attempt.stepID, $0) }
  }

  private func mount(of volume: SharedVolume, on node: String, _ input: ControllerInput) -> MountObservation?
  {
    input.report(of: node, within: settings.nodeHeardWithin)?.sharedMounts.first { $0.id == volume.mountID }
  }

  /// Whether the primary has created and dropped the stores that its specification names.
  private func isStoreCurrent(_ volume: SharedVolume, _ input: ControllerInput) -> Bool {
    guard let database = input.state.databases[volume.specification.database], let primary = database.primary,
      let report = input.report(of: primary, within: settings.nodeHeardWithin),
      let seen = report.databases.first(where: { $0.database == database.specification.name })
    else { return false }
    return seen.hasFileStores(of: database.specification)
  }

  // MARK: Beginning

  private mutating func nextAttempt(
    of fill: SharedVolume.Fill, for volume: SharedVolume, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> SharingChange? {
    let state = input.state
    // A restore of the database may bring the files.
    guard !state.heldStacks.contains(volume.stack), !state.isRestoringInPlace(stack: volume.stack),
      !state.awaitsLocalFiles(volume)
    else { return nil }
    let node = fillingNode(for: volume, after: fill.failures, input)
    if let obstacle = obstacle(toFilling: volume, on: node, input) {
      if timers.hasHeld(.fillHeldUp(volume: volume.source), for: Self.fillPatience, &pass) {
        pass.note(
          .sharingFailed, "volume \(volume.source) is not shared yet: \(obstacle)", subject: volume.source)
      }
      return nil
    }
    if fill.failures > 0 {
      var delay = Self.fillRetries.delay(afterFailures: fill.failures)
      // After a release the services wait for the fill, so no attempt stops them.
      if fill.stopsInVain > 0, state.originNode(of: volume) != nil {
        delay = max(delay, Self.stoppingFillRetries.delay(afterFailures: fill.stopsInVain))
      }
      let condition = Condition.fillFailed(volume: volume.source, failures: fill.failures)
      guard timers.hasHeld(condition, for: delay, &pass) else { return nil }
    }
    return state.isReadyForFill(volume) ? node.map { .beginAttempt(node: $0) } : nil
  }

  /// The node with the local data. A volume without any is created on a node of its services, another after each failure.
  private func fillingNode(for volume: SharedVolume, after failures: Int, _ input: ControllerInput) -> String?
  {
    if let origin = input.state.originNode(of: volume) { return origin }
    let candidates = nodes(thatCanCreate: volume, input)
    return candidates.isEmpty ? nil : candidates[failures % candidates.count]
  }

  private func nodes(thatCanCreate volume: SharedVolume, _ input: ControllerInput) -> [String] {
    let state = input.state
    let users = state.services.users(of: [volume.source])
    let able = state.nodes.values.filter { node in
      node.takesTasks && !input.isAbsent(node.name, settings) && !input.reportsEngineFailure(node.name)
        && users.contains { state.services.fits($0, on: node) }
    }
    return able.map(\.name)
  }

  private func obstacle(toFilling volume: SharedVolume, on node: String?, _ input: ControllerInput) -> String?
  {
    let state = input.state
    if state.hasSeveralCopies(volume) { return "its services no longer keep it on one node" }
    guard let node else { return "no node can run its services" }
    guard !input.isAbsent(node, settings), !input.reportsEngineFailure(node) else {
      return "node \(node), which has its local files, is lost or has no container engine"
    }
    guard state.sharedMount(of: volume.source) != nil else { return "the cluster network is not active" }
    let database = volume.specification.database
    guard isStoreCurrent(volume, input) else { return "database \(database) is not ready" }
    // The end of the fill ends the volume's own backups.
    guard state.volumes.backedUp(source: volume.source) != nil else { return nil }
    let isBackedUp = state.databases[database]?.backups.lastGoodBackup != nil
    return isBackedUp ? nil : "database \(database) has no backup yet to take the place of the volume's"
  }

  // MARK: Ending

  /// How the attempt's present phase has ended; nil while it goes on.
  private mutating func end(
    of attempt: SharedVolume.Attempt, for volume: SharedVolume, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> BackupOutcome? {
    let node = attempt.node
    if input.isAbsent(node, settings) { return BackupOutcome(.failed, "node \(node) was lost meanwhile") }
    if hasExpired(input.state.deadline(of: attempt), input, &pass) {
      return BackupOutcome(.failed, "its services were stopped for 30 minutes")
    }
    guard let outcome = outcome(of: attempt.stepID, on: node, input) else {
      let problems = input.report(of: node, within: settings.nodeHeardWithin)?.problems ?? []
      let failure = problems.first { $0.code == .mountFailed && $0.subject == volume.source }
      if let failure { return BackupOutcome(.failed, "on node \(node): \(failure.message)") }
      return handover(of: attempt, for: volume, input, &pass)
    }
    guard outcome.verdict == .succeeded else {
      return BackupOutcome(.failed, "on node \(node): \(outcome.message)")
    }
    guard attempt.phase == .copying else { return outcome }
    // The stop is next. It waits for jobs, and must not begin while it could not end.
    let isSteady = mount(of: volume, on: node, input)?.answers ?? false
    return isSteady && input.state.obstacle(toLastPassOf: volume) == nil ? outcome : nil
  }

  /// Ends an attempt without local files in favour of another node; nil while its node keeps it. The services have no task
  /// until the fill has ended, so the fill leaves a failed node as a task would.
  private mutating func handover(
    of attempt: SharedVolume.Attempt, for volume: SharedVolume, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> BackupOutcome? {
    let node = attempt.node
    guard attempt.origin == nil, nodes(thatCanCreate: volume, input).contains(where: { $0 != node }) else {
      return nil
    }
    guard input.state.nodes[node]?.health == .ready else {
      return BackupOutcome(.cancelled, "node \(node) was lost meanwhile")
    }
    // A manager whose disk hangs still reports, but it may never learn of the attempt.
    let isUnaware = input.reports[node]?.appliedIndex ?? 0 < attempt.id
    let patience = max(Self.takeUpPatience, settings.nodeLostAfter)
    guard isUnaware || input.reportsEngineFailure(node),
      timers.hasHeld(.fillUnattended(step: attempt.stepID), for: patience, &pass)
    else { return nil }
    return BackupOutcome(.failed, "node \(node) does not follow the log or has no container engine")
  }
}
