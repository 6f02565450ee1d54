import Raft

// MARK: Intents

extension State {
  mutating func change(_ change: VolumeChange, _ proposal: Proposal, at index: Index) -> Outcome {
    let time = proposal.wallClockMilliseconds
    switch change {
    case .backup(let name, let change): return self.change(backupsOfVolume: name, change, proposal, at: index)
    case .move(let service, let node): return beginMove(of: service, to: node, time: time, at: index)
    case .cancelMove(let service):
      guard let name = volumeMoves.first(where: { $1.isTransferring && $1.services.contains(service) })?.0
      else { return .unchanged }
      endMove(of: name, BackupOutcome(.cancelled, "an operator cancelled it"))
      return .accepted
    case .hold(let stack, let isHeld, let owner):
      return hold(stack: stack, isHeld, by: owner, time: time, at: index)
    case .accept(let name, let node): return accept(volume: name, on: node)
    case .confirm(let confirmation, let node): return confirm(confirmation, from: node)
    case .beginBatch(let goal): return beginBatch(goal, proposal, at: index)
    case .cancelBatch(let id):
      return cancelBatch(id, because: "an operator cancelled it", time: time, at: index)
    case .advanceBatch(let id, _): return advanceBatch(id, time: time, at: index)
    case .endStep(let id, let outcome):
      if let volume = volumes.values.first(where: { $0.backups.run?.stepID == id }),
        let run = volume.backups.run
      {
        advance(run, of: volume, outcome, time: time, at: index)
      } else if let (name, move) = volumeMoves.first(where: { $1.phase != .ended && $1.stepID == id }) {
        advance(move, of: name, outcome, time: time, at: index)
      } else if staleCopies.has(id), outcome.verdict == .succeeded {
        staleCopies[id] = nil
      } else {
        return .refused(reason: "volume step \(id.prefix(63)) has moved on")
      }
      return .accepted
    }
  }

  mutating func hold(stack: String, _ isHeld: Bool, by owner: HoldOwner, time: Int64, at index: Index)
    -> Outcome
  {
    guard isValidName(stack) else {
      return .refused(reason: "\(stack.prefix(63)) is not a valid name for a stack")
    }
    let former = holdOwners[stack]
    if owner != .unnamed {
      holdOwners[stack] = isHeld ? owner : nil
    } else if let former, !isHeld {
      return .refused(
        reason: "stack \(stack) stays held for its \(former); repeat `tercet cluster recover`, or run "
          + "`tercet cluster resume \(stack)`, with the managers' version of tercet")
    }
    guard isHeld != heldStacks.contains(stack) else {
      return holdOwners[stack] == former ? .unchanged : .accepted
    }
    if isHeld {
      stopTasks(ofStack: stack, time: time, at: index)
      heldStacks = (heldStacks + [stack]).sorted()
      stopHeldServices(at: index)
    } else {
      heldStacks.removeAll { $0 == stack }
    }
    return .accepted
  }

  private mutating func change(
    backupsOfVolume name: String, _ change: BackupChange, _ proposal: Proposal, at index: Index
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
      if let reason = begin(request, of: volume, time: time, at: index) { outcome = .refused(reason: reason) }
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
    guard case .refused(let reason) = outcome else { return outcome }
    return .refused(reason: "volume \(name): \(reason)")
  }
}

// MARK: The beginning of a run

extension State {
  /// Returns the reason for a refusal, or nil after the run has begun.
  private mutating func begin(_ request: BackupRequest, of volume: VolumeState, time: Int64, at index: Index)
    -> String?
  {
    let name = volume.name
    if let reason = request.diagnostic { return reason }
    guard request.source == nil else { return "only a database can be replaced with a copy" }
    if request.kind == .backup, volume.awaitsRestore {
      guard request.startsOver else { return "it awaits a restore. " + Backups.choices(for: name) }
      volumes.update(name) {
        $0.awaitsRestore = false
        $0.backups.startOver()
      }
      return nil
    }
    let group = group(of: volume)
    let holder = holder(of: volume)
    let isUnplaced = dataNodes(ofVolume: volume.specification.source).isEmpty && !group.isEmpty
    let anyNode =
      request.kind != .backup && isUnplaced
      ? restoringNode(of: group) ?? newNode(for: group, besides: nil) : nil
    guard let node = (request.kind == .restore ? request.node : nil) ?? holder ?? anyNode else {
      return backupObstacle(of: volume) ?? "no node has its data, or can take its services"
    }
    guard nodes[node]?.health == .ready else {
      let service = group.first { pinnedNode(of: $0) == node }
      let remedy = service.map { "; `tercet release \($0) --restore` starts from a backup on another node" }
      return nodes.has(node) ? "node \(node) is lost\(remedy ?? "")" : "there is no node \(node)"
    }
    guard nodes[node]?.description.runsContainers == true else { return "node \(node) runs no containers" }
    if request.isInPlace,
      let reason = misfit(of: node, for: group) ?? loss(byRestoring: volume, on: node, request)
    {
      return reason
    }
    if request.kind == .backup, let reason = obstacle(toStoppingWritersOf: volume, on: node) { return reason }
    if request.isJoint, let reason = claimDatabase(of: volume, for: request, time: time, at: index) {
      return reason
    }
    let suffix = runSuffix(at: index, time: time)
    var run = BackupRun(
      id: index, token: "\(index)-\(suffix)", request: request, node: node, startedMilliseconds: time)
    if request.kind == .backup, runningExcludedJob(of: volume) != nil || database(of: volume) != nil {
      run.phase = .waiting
    }
    let cipher = Self.hash(withSecretValues(volume.specification).backup?.passphrase ?? "")
    volumes.update(name) { volume in
      volume.backups.end(BackupOutcome(.cancelled, "a restore took its place"), time: time)
      if request.kind == .backup, request.startsOver { volume.backups.startOver() }
      // Other clusters may write beside it, and a node's files outlive a cluster.
      let stanza = "\(volume.specification.name)-\(suffix)"
      volume.backups.begin(run, or: BackupGeneration(stanza: stanza, systemIdentifier: 0, cipher: cipher))
    }
    return nil
  }

  /// The node on which another volume of these services is being restored.
  private func restoringNode(of group: [ServiceName]) -> String? {
    guard featureLevel >= .locatesVolumes else { return nil }
    return storageNames(of: group, on: nil).compactMap { backedUpVolume(source: $0)?.backups.run }
      .first(where: \.request.isInPlace)?.node
  }

  /// Whether the volume has no data to back up yet. Docker may not even have created it.
  public func isNew(_ volume: VolumeState) -> Bool {
    let source = volume.specification.source
    guard volume.backups.lastGoodBackup == nil, volume.backups.restoredFrom == nil, !volume.awaitsRestore,
      localVolumes[source]?.homes.contains(where: { $0.confirmedEpoch > 0 }) != true
    else { return false }
    let writers = users(of: [source], writing: true).filter { updatedService(of: $0) == nil }
    func writes(_ template: TaskTemplate?) -> Bool {
      template?.mounts(anyOf: [source], writing: true) == true
    }
    // An update command that failed may have had a task, and yet no container.
    let isHeldBack =
      !writers.isEmpty && !writers.contains { writes(services[$0]?.admitted?.specification.template) }
    return (isHeldBack || !wasWritten(source))
      && !writers.contains { name in
        tasks(of: name).contains { writes(services[name]?.template(of: $0.revision)) }
      }
  }
}

// MARK: The phases of a run

extension State {
  private mutating func advance(
    _ run: BackupRun, of volume: VolumeState, _ outcome: BackupOutcome, time: Int64, at index: Index
  ) {
    guard outcome.verdict == .succeeded else { return end(run, of: volume, outcome, time: time) }
    let next: BackupRun.Phase
    switch (run.request.kind, run.phase) {
    case (_, .waiting): next = database(of: volume) == nil ? .working : .marking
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
      guard !run.request.isJoint || replaceDatabase(joinedBy: run, time: time) else { return }
      next = .opening
      reserveEpochs(for: [volume.specification.source])
    case (.restore, .opening): return open(run, of: volume, kept: outcome.message, time: time, at: index)
    default: return end(run, of: volume, outcome, time: time)
    }
    var advanced = run
    (advanced.phase, advanced.restorePoint) = (next, outcome.restorePoint ?? run.restorePoint)
    advanced.warnings += outcome.warnings
    if run.phase == .working { (advanced.message, advanced.origin) = (outcome.message, outcome.origin) }
    volumes.update(volume.name) {
      $0.backups.run = advanced
      if next == .stopping { $0.backups.stoppedAt = index }
    }
    if next == .staged { stageDatabase(of: volume, run, at: outcome.restorePoint, time: time) }
    guard next == .stopping else { return }
    // The caches of a storage server's clients would be ahead of the restored data.
    if run.request.kind == .restore { stopTasks(ofStack: volume.stack, time: time, at: index) }
    stopHeldServices(at: index)
  }

  private mutating func end(_ run: BackupRun, of volume: VolumeState, _ outcome: BackupOutcome, time: Int64) {
    var (volume, outcome) = (volume, outcome)
    // As a new volume that finds an earlier one's backups, it writes and expires nothing from now on.
    if outcome.verdict == .foreignRepository { volume.backups.leaveHistories(in: cluster) }
    // No backup follows by itself: the live data may be the reason for the restore.
    if outcome.verdict == .damaged, run.request.kind == .restore, featureLevel >= .auditsBackups {
      volume.backups.needsFull = true
    }
    if run.request.isJoint, run.phase == .opening {
      volume.awaitsRestore = true
      outcome.message +=
        "; its database is replaced already, so its services wait until you repeat the restore"
    }
    volume.backups.end(outcome, time: time)
    volumes[volume.name] = volume
  }

  /// The restored data is the volume's now. On a new node, the services' other volumes have to follow.
  private mutating func open(
    _ run: BackupRun, of volume: VolumeState, kept: String, time: Int64, at index: Index
  ) {
    let (name, cluster) = (volume.name, cluster)
    if featureLevel >= .locatesVolumes {
      relocate(restored: volume, by: run, time: time, at: index)
    } else {
      movePins(toRestored: volume, by: run, time: time, at: index)
    }
    volumes.update(name) {
      $0.awaitsRestore = false
      $0.backups.gap = run.restorePoint.map { RestoreGap(point: $0, untilMilliseconds: time) }
      $0.backups.takeRestoredData(of: run, for: name, in: cluster, time: time)
      $0.backups.end(BackupOutcome(.succeeded, run.message + (kept.isEmpty ? "" : "; \(kept)")), time: time)
    }
    flushCaches()
  }

  /// Ends the runs and moves that an accepted intent has made pointless.
  mutating func recordVolumeData(after proposal: Proposal) {
    guard !proposal.intent.isPurge else { return }
    var isRecovery = false
    if case .recovery = proposal.intent { isRecovery = true }
    let time = proposal.wallClockMilliseconds
    for volume in volumes.values where volume.specification.backup != nil {
      let settings = withSecretValues(volume.specification).backup
      guard let backups = volume.backups.following(settings, isHistoryBroken: isRecovery, time: time) else {
        continue
      }
      volumes.update(volume.name) { $0.backups = backups }
    }
    endBrokenJointRestores(time: time)
    recordAwaitedBackups(time: time)
    checkMoves(isRecovery: isRecovery)
    for (name, volume) in localVolumes where volume.pendingEpoch != nil && !isMoving(volume: name) {
      if backedUpVolume(source: name)?.backups.run?.phase != .opening {
        cancelEpochs(for: [name], sentBy: nil)
      }
    }
  }
}

extension Backups {
  /// The next backup begins a history, and the earlier ones never expire from here.
  fileprivate mutating func startOver() {
    (generation, formerStanzas, ownsRepository, isGuest) = (nil, [], true, false)
    if isSuspended { lastBackup = nil }
  }
}
