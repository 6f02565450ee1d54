// A volume's run stops tasks, flushes caches, and may take its database along.

extension State {
  mutating func change(
    backupsOfVolume name: String, _ change: BackupChange, _ proposal: Proposal
  ) -> Outcome {
    guard let volume = volumes[name], volume.specification.backup != nil else {
      return .refused(reason: "there is no volume \(name.prefix(127)) with `x-backup`")
    }
    let time = proposal.wallClockMilliseconds
    var outcome = Outcome.accepted
    switch change {
    case .begin(let request):
      // Only an explicit --start-over starts a service without its data.
      let request = volume.awaitsRestore ? request : volume.backups.completed(request, of: proposal)
      if let reason = begin(request, of: volume, time: time) { outcome = .refused(reason: reason) }
    case .inherit(let owners): volumes.update(name) { outcome = $0.backups.inherit(owners) }
    case .cancel where volume.backups.run == nil: return .unchanged
    case .cancel where volume.backups.run?.phase == .opening:
      outcome = .refused(reason: "the restored data is taking the volume's place; this cannot be cancelled")
    case .cancel:
      volumes.update(name) {
        $0.backups.end(BackupOutcome(.cancelled, "an operator cancelled it"), time: time)
      }
    case .finish, .replace, .diverge: outcome = .refused(reason: "this is only for databases")
    }
    guard let reason = outcome.refusalText else { return outcome }
    return .refused(reason: "volume \(name): \(reason)")
  }

  /// Returns the reason for a refusal, or nil after the run has begun.
  private mutating func begin(_ request: BackupRequest, of volume: VolumeState, time: Int64) -> String? {
    if let reason = request.diagnostic { return reason }
    guard request.source == nil else { return "only a database can be replaced with a copy" }
    if request.kind == .backup, volume.awaitsRestore {
      guard request.startsOver else { return "it awaits a restore. " + Backups.choices(for: volume.name) }
      volumes.update(volume.name) {
        $0.awaitsRestore = false
        $0.backups.startOver()
      }
      return nil
    }
    guard let node = storage.node(for: request, of: volume) else {
      return storage.backupObstacle(of: volume) ?? "no node has its data, or can take its services"
    }
    if let reason = storage.refusal(of: request, of: volume, on: node) { return reason }
    if request.isJoint, let reason = backups.claimDatabase(of: volume, for: request, time: time) {
      return reason
    }
    storage.begin(
      request, of: volume, on: node, hasDatabase: backups.database(of: volume) != nil, secrets: secrets,
      time: time)
    return nil
  }

  mutating func advance(_ run: BackupRun, of volume: VolumeState, _ outcome: BackupOutcome, time: Int64) {
    guard outcome.verdict == .succeeded else { return storage.end(run, of: volume, outcome, time: time) }
    let next: BackupRun.Phase
    switch (run.request.kind, run.phase) {
    case (_, .waiting): next = backups.database(of: volume) == nil ? .working : .marking
    case (_, .marking): next = .working
    // A node that was told of no stop has finished the whole backup.
    case (.backup, .working) where outcome.isIntermediate: next = .stopping
    case (.backup, .stopping): next = run.restorePoint == nil ? .lastPass : .lastMarking
    case (_, .lastMarking): next = .lastPass
    case (.backup, .lastPass): next = .finishing
    case (.restore, .working) where run.request.isInPlace: next = run.request.isJoint ? .staged : .stopping
    // The database's run ends this phase.
    case (_, .staged): return
    case (.restore, .stopping):
      guard !run.request.isJoint || backups.replaceDatabase(joinedBy: run, time: time) else { return }
      next = .opening
      storage.reserveEpochs(for: [volume.specification.source])
    case (.restore, .opening): return open(run, of: volume, kept: outcome.message, time: time)
    default: return storage.end(run, of: volume, outcome, time: time)
    }
    var advanced = run
    advanced.phase = next
    advanced.restorePoint = outcome.restorePoint ?? run.restorePoint
    advanced.warnings += outcome.warnings
    if run.phase == .working {
      advanced.message = outcome.message
      advanced.origin = outcome.origin
    }
    volumes.update(volume.name) {
      $0.backups.run = advanced
      if next == .stopping { $0.backups.stoppedAt = appliedIndex }
    }
    if next == .staged { backups.stageDatabase(of: volume, run, at: outcome.restorePoint, time: time) }
    guard next == .stopping else { return }
    // The caches of a storage server's clients would be ahead of the restored data.
    if run.request.kind == .restore { stopTasks(ofStack: volume.stack, time: time) }
    stopHeldServices()
  }

  /// On a new node, the other volumes of the restored one's services have to follow.
  private mutating func open(_ run: BackupRun, of volume: VolumeState, kept: FailureText, time: Int64) {
    if featureLevel >= .locatesVolumes {
      relocate(restored: volume, by: run, time: time)
    } else if storage.movePins(toRestored: volume, by: run, time: time) {
      stopHeldServices()
    }
    storage.open(run, of: volume.name, kept: kept, time: time)
    flushCaches(afterRestoring: volume.stack)
  }

  /// Makes the run's node the home of the restored volume.
  private mutating func relocate(restored volume: VolumeState, by run: BackupRun, time: Int64) {
    let source = volume.specification.source
    guard nodes.has(run.node) else { return storage.cancelEpochs(for: [source], sentBy: nil) }
    let old = storage.nodes(losing: volume, to: run.node)
    for node in old {
      let others = storage.relocateCompanions(of: volume, from: node, by: run, time: time)
      // The restore has stopped only its own stack and the users of its own volume.
      for user in services.users(of: others) where !isJob(user) { stopService(user) }
    }
    storage.relocate(restored: source, from: old, to: run.node)
    stopHeldServices()
  }
}
