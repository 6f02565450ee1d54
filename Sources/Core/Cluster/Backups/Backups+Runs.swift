import Timing

// The rules of runs that databases and volumes share.

extension BackupRequest {
  /// Why the request is invalid whatever the state is; nil if it is valid.
  var diagnostic: String? {
    if isJoint, !isInPlace || source != nil {
      return "only a restore in place can match a volume and its database"
    }
    if let label, !isValidName(label) { return "the backup's label is invalid" }
    if let history, history.isEmpty || history.utf8.count > 256 {
      return "the history's name is invalid"
    }
    if let target = targetMilliseconds,
      stopsAtBackup || !(0...Schedule.endOfTime * 1_000).contains(target)
    {
      return "the time to restore to is invalid"
    }
    return nil
  }
}

extension BackupRun {
  func result(_ outcome: BackupOutcome, at time: Int64) -> BackupResult {
    BackupResult(
      id: id, node: node, startedMilliseconds: startedMilliseconds, endedMilliseconds: time, outcome: outcome)
  }
}

extension Backups {
  /// An operator's first backup of restored data from another cluster starts over by itself.
  func completed(_ request: BackupRequest, of proposal: Proposal) -> BackupRequest {
    var request = request
    if request.kind == .backup, isGuest, !proposal.isFromController { request.startsOver = true }
    return request
  }

  /// - Parameter first: the generation that a backup begins if there is none; nil if there is no data yet.
  mutating func begin(_ new: BackupRun, or first: BackupGeneration?) {
    run = new
    guard new.request.kind == .backup, let first else { return }
    run?.request.isFull = new.request.isFull || needsFull
    if new.request.startsOver {
      ownsRepository = true
      isGuest = false
    }
    generation = generation ?? first
  }

  mutating func end(_ outcome: BackupOutcome, time: Int64) {
    guard let run else { return }
    self.run = nil
    var outcome = outcome
    if outcome.verdict == .succeeded {
      outcome.warnings = run.warnings + outcome.warnings.filter { !run.warnings.contains($0) }
      outcome.restorePoint = run.restorePoint
    }
    let result = run.result(outcome, at: time)
    switch (run.request.kind, outcome.verdict) {
    case (.backup, .succeeded):
      lastBackup = result
      lastGoodBackup = result
      ownsRepository = true
      needsBackup = false
      needsFull = false
      failures = 0
      awaitedSinceMilliseconds = nil
      if firstBackupMilliseconds == 0 { firstBackupMilliseconds = time }
      if outcome.hasExpiredFormer { formerStanzas = [] }
    case (.backup, let verdict):
      lastBackup = result
      needsBackup = true
      failures = min(failures + 1, 1_000)
      if verdict == .foreignRepository { generation = nil }
    case (.drill, let verdict):
      lastDrill = result
      if verdict == .succeeded { lastGoodDrill = result }
      // Damage in an older backup says nothing about the newest.
      if verdict == .damaged, run.request.label == nil {
        needsBackup = true
        needsFull = true
      }
    case (.restore, _):
      lastRestore = result
    }
  }

  /// No more WAL goes into the current stanza; the next backup begins another.
  mutating func closeGeneration() {
    guard let generation else { return }
    self.generation = nil
    formerStanzas = (formerStanzas + [generation.stanza]).suffix(50)
  }

  /// Closes a generation that no longer fits the data or the settings, and ends a run that depends on it. Nil if
  /// there is nothing to change.
  func following(
    _ settings: BackupSettings?, isHistoryBroken: Bool, hasOtherData: Bool = false, time: Int64
  ) -> Backups? {
    let isMoved = settings.map { $0.location != location } ?? false
    let isRekeyed = generation.map { $0.cipher != LogContext.hash(settings?.passphrase ?? "") } ?? false
    let hasOtherSettings = settings.map { _ in isMoved || isRekeyed } ?? true
    let isOutdated = hasOtherSettings || isHistoryBroken || hasOtherData
    guard isMoved || isOutdated && (run?.id != nil || generation?.stanza != nil) else { return nil }
    var next = self
    // A copy does not read this database's repository.
    let losesRepository = hasOtherSettings && run?.request.source == nil
    if let run, run.phase != .opening,
      losesRepository || isHistoryBroken || hasOtherData && run.request.kind == .backup
    {
      let reason = losesRepository ? "its backup settings changed" : "its data was replaced"
      next.end(BackupOutcome(.failed, "\(reason) meanwhile"), time: time)
    }
    if isOutdated { next.closeGeneration() }
    // The new passphrase may be a mistake, so the backups that the old one opens never expire.
    if isRekeyed, settings != nil { next.formerStanzas = [] }
    guard let settings, isMoved else { return next }
    var fresh = Backups()
    fresh.location = settings.location
    fresh.run = next.run
    fresh.lastRestore = next.lastRestore
    fresh.seed = seed
    fresh.stoppedAt = stoppedAt
    fresh.adoptedAt = adoptedAt
    fresh.ancestors = ancestors
    fresh.restoredFrom = restoredFrom
    fresh.gap = gap
    return fresh
  }
}
