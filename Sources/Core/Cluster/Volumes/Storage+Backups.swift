// MARK: The beginning of a run

extension Storage {
  /// The node for a run; nil if there is none.
  func node(for request: BackupRequest, of volume: VolumeState) -> String? {
    if let node = (request.kind == .restore ? request.node : nil) ?? holder(of: volume) { return node }
    let group = group(of: volume)
    let isUnplaced = dataNodes(ofVolume: volume.specification.source).isEmpty && !group.isEmpty
    return request.kind != .backup && isUnplaced
      ? restoringNode(of: group) ?? newNode(for: group, besides: nil) : nil
  }

  func refusal(of request: BackupRequest, of volume: VolumeState, on node: String) -> String? {
    let group = group(of: volume)
    guard nodes[node]?.health == .ready else {
      let service = group.first { pins.pinnedNode(of: $0) == node }
      let remedy = service.map { "; `tercet release \($0) --restore` starts from a backup on another node" }
      return nodes.has(node) ? "node \(node) is lost\(remedy ?? "")" : "there is no node \(node)"
    }
    guard nodes[node]?.description.runsContainers == true else { return "node \(node) runs no containers" }
    if request.isInPlace {
      return misfit(of: node, for: group) ?? loss(byRestoring: volume, on: node, request)
    }
    return request.kind == .backup ? obstacle(toStoppingWritersOf: volume, on: node) : nil
  }

  /// - Parameter hasDatabase: a backup then waits for its restore point.
  mutating func begin(
    _ request: BackupRequest, of volume: VolumeState, on node: String, hasDatabase: Bool, secrets: SecretMap,
    time: Int64
  ) {
    let suffix = log.runSuffix(time: time)
    var run = BackupRun(
      id: log.index, token: "\(log.index)-\(suffix)", request: request, node: node, startedMilliseconds: time)
    if request.kind == .backup, hasDatabase || runningExcludedJob(of: volume) != nil { run.phase = .waiting }
    let cipher = LogContext.hash(secrets.withSecretValues(volume.specification).backup?.passphrase ?? "")
    volumes.update(volume.name) { volume in
      volume.backups.end(BackupOutcome(.cancelled, "a restore took its place"), time: time)
      if request.kind == .backup, request.startsOver { volume.backups.startOver() }
      // Other clusters may write beside it, and a node's files outlive a cluster.
      let stanza = "\(volume.specification.name)-\(suffix)"
      volume.backups.begin(run, or: BackupGeneration(stanza: stanza, systemIdentifier: 0, cipher: cipher))
    }
  }

  /// The node on which another volume of these services is being restored.
  private func restoringNode(of group: [ServiceName]) -> String? {
    guard log.level >= .locatesVolumes else { return nil }
    return pins.storageNames(of: group, on: nil).compactMap { volumes.backedUp(source: $0)?.backups.run }
      .first(where: \.request.isInPlace)?.node
  }

  /// Whether the volume has no data to back up yet. Docker may not even have created it.
  public func isNew(_ volume: VolumeState) -> Bool {
    let source = volume.specification.source
    guard volume.backups.lastGoodBackup == nil, volume.backups.restoredFrom == nil, !volume.awaitsRestore,
      localVolumes[source]?.homes.contains(where: { $0.confirmedEpoch > 0 }) != true
    else { return false }
    let writers = services.users(of: [source], writing: true).filter {
      services.updatedService(of: $0) == nil
    }
    func writes(_ template: TaskTemplate?) -> Bool {
      template?.mounts(anyOf: [source], writing: true) == true
    }
    // An update command that failed may have had a task, and yet no container.
    let isHeldBack =
      !writers.isEmpty && !writers.contains { writes(services[$0]?.admitted?.specification.template) }
    return (isHeldBack || !wasWritten(source))
      && !writers.contains { name in
        tasks.of(name).contains { writes(services[name]?.template(of: $0.revision)) }
      }
  }
}

// MARK: The end of a run

extension Storage {
  mutating func end(_ run: BackupRun, of volume: VolumeState, _ outcome: BackupOutcome, time: Int64) {
    var volume = volume
    var outcome = outcome
    // As a new volume that finds an earlier one's backups, it writes and expires nothing from now on.
    if outcome.verdict == .foreignRepository { volume.backups.leaveHistories(in: log.cluster) }
    // No backup follows by itself: the live data may be the reason for the restore.
    if outcome.verdict == .damaged, run.request.kind == .restore, log.level >= .auditsBackups {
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

  /// The restored data is the volume's now.
  mutating func open(_ run: BackupRun, of name: String, kept: FailureText, time: Int64) {
    volumes.update(name) { [log] in
      $0.awaitsRestore = false
      $0.backups.gap = run.restorePoint.map { RestoreGap(point: $0, untilMilliseconds: time) }
      $0.backups.takeRestoredData(of: run, for: name, in: log.cluster, time: time)
      $0.backups.end(BackupOutcome(.succeeded, run.message + (kept.isEmpty ? "" : "; \(kept)")), time: time)
    }
  }

  // MARK: Passes

  /// Ends the runs and histories that new settings or a recovery have made pointless.
  mutating func recordRuns(isRecovery: Bool, secrets: SecretMap, time: Int64) {
    for volume in volumes.values where volume.specification.backup != nil {
      let settings = secrets.withSecretValues(volume.specification).backup
      guard let backups = volume.backups.following(settings, isHistoryBroken: isRecovery, time: time) else {
        continue
      }
      volumes.update(volume.name) { $0.backups = backups }
    }
  }

  /// Frees the epochs of the moves, fills and restores that have ended.
  mutating func cancelUnusedEpochs() {
    for (name, volume) in localVolumes where volume.pendingEpoch != nil && !isMoving(volume: name) {
      let isFilling = sharedVolumes[name]?.stopsServices ?? false
      if !isFilling, volumes.backedUp(source: name)?.backups.run?.phase != .opening {
        cancelEpochs(for: [name], sentBy: nil)
      }
    }
  }
}

extension Backups {
  /// The next backup begins a history, and the earlier ones never expire from here.
  mutating func startOver() {
    generation = nil
    formerStanzas = []
    ownsRepository = true
    isGuest = false
    if isSuspended { lastBackup = nil }
  }
}
