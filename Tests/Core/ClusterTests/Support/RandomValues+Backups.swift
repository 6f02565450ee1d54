import Cluster

extension RandomValues {
  mutating func backupSettings() -> BackupSettings? {
    guard bool(), let schedule = try? Schedule("\(below(60)) 2 * * *") else { return nil }
    var settings = BackupSettings(repository: text(), schedule: schedule, drill: optional { _ in schedule })
    settings.endpoint = text()
    settings.region = text()
    settings.authorityFile = text()
    settings.accessKey = text()
    settings.secretKey = text()
    settings.passphrase = text()
    settings.accessKeySecret = optional { $0.text() }
    settings.secretKeySecret = optional { $0.text() }
    settings.passphraseSecret = optional { $0.text() }
    settings.usesPathStyle = bool()
    settings.isRetentionInDays = bool()
    settings.fullEveryDays = int()
    settings.retention = int()
    settings.processes = int()
    settings.queueLimitBytes = int64()
    return settings
  }

  mutating func backups() -> Backups {
    var backups = Backups()
    guard bool() else { return backups }
    backups.generation = optional {
      BackupGeneration(stanza: $0.text(), systemIdentifier: $0.uint(), cipher: $0.uint())
    }
    backups.formerStanzas = texts()
    backups.location = text()
    backups.failures = int()
    backups.ownsRepository = bool()
    backups.needsBackup = bool()
    backups.needsFull = bool()
    backups.firstBackupMilliseconds = int64()
    backups.stoppedAt = uint()
    backups.run = optional {
      var run = BackupRun(
        id: $0.uint(), token: $0.text(), request: $0.backupRequest(), node: $0.text(),
        startedMilliseconds: $0.int64())
      run.phase = $0.raw(3)
      run.message = $0.failure()
      run.origin = $0.restoreOrigin()
      run.restorePoint = $0.restorePoint()
      run.warnings = $0.failures()
      return run
    }
    backups.lastBackup = backupResult()
    backups.lastGoodBackup = backupResult()
    backups.lastDrill = backupResult()
    backups.lastGoodDrill = backupResult()
    backups.lastRestore = backupResult()
    backups.seed = optional { RestoreSeed(node: $0.text(), token: $0.text(), isInPlace: $0.bool()) }
    backups.ancestors = backupOwners()
    backups.restoredFrom = restoreOrigin()
    backups.isGuest = bool()
    backups.adoptedAt = uint()
    backups.awaitedSinceMilliseconds = optional { $0.int64() }
    if let point = restorePoint() { backups.gap = RestoreGap(point: point, untilMilliseconds: int64()) }
    return backups
  }

  mutating func backupChange() -> BackupChange {
    switch below(6) {
    case 0: .begin(backupRequest())
    case 1: .cancel
    case 2: .finish(run: uint(), backupOutcome())
    case 3: .inherit(backupOwners())
    case 4: .diverge(ArchiveConflict(stanza: text(), file: text()))
    default: .replace(run: uint())
    }
  }

  mutating func clusterBackupChange() -> ClusterBackupChange {
    switch below(5) {
    case 0: backupSettings().map { .enable($0, startsOver: bool()) } ?? .disable
    case 1: backupSettings().map { .inherit($0, after: text()) } ?? .disable
    case 2: .run(backupChange())
    case 3: .reassign(token: text(), node: text())
    default: .finish(token: text(), backupOutcome())
    }
  }

  mutating func backupObservation() -> BackupObservation {
    var seen = BackupObservation()
    seen.token = text()
    seen.progress = text()
    seen.hasGap = bool()
    seen.outcome = optional { $0.backupOutcome() }
    seen.archiveFailure = optional { $0.failure() }
    seen.gapReason = optional { $0.text() }
    seen.confirmedSegment = optional { $0.text() }
    seen.backupWithBadPages = optional { $0.text() }
    seen.conflict = optional { ArchiveConflict(stanza: $0.text(), file: $0.text()) }
    seen.spooledSegments = int()
    seen.spoolFailure = optional { $0.failure() }
    seen.mark = optional { $0.text() }
    seen.sharingFailure = optional { $0.failure() }
    if bool() { seen.restorePoints = [volumeStepReport()] }
    return seen
  }

  private mutating func backupOwners() -> [BackupOwner] {
    texts().map { BackupOwner(cluster: $0, stanzas: texts()) }
  }

  private mutating func restorePoint() -> RestorePoint? {
    let record = optional {
      RestorePoint.Record(stanza: $0.text(), name: $0.text(), timeline: $0.uint(), position: LSN($0.uint()))
    }
    return optional { RestorePoint(milliseconds: $0.int64(), record: record) }
  }

  private mutating func restoreOrigin() -> RestoreOrigin? {
    optional { RestoreOrigin(cluster: $0.text(), stanza: $0.text(), label: $0.text()) }
  }

  mutating func backupRequest() -> BackupRequest {
    var request = BackupRequest(raw(3))
    request.isFull = bool()
    request.startsOver = bool()
    request.stopsAtBackup = bool()
    request.label = optional { $0.text() }
    request.copy = optional { $0.text() }
    request.node = optional { $0.text() }
    request.targetMilliseconds = optional { $0.int64() }
    request.port = optional { $0.int() }
    request.abandonsData = bool()
    request.history = optional { $0.text() }
    request.salvages = bool()
    request.isJoint = bool()
    request.point = restorePoint()
    request.source = optional {
      var source = CopySource(database: $0.text(), repository: $0.backupSettings(), script: $0.text())
      source.includesFiles = $0.bool()
      return source
    }
    return request
  }

  mutating func backupOutcome() -> BackupOutcome {
    var outcome = BackupOutcome(raw(5), failure())
    outcome.hasExpiredFormer = bool()
    outcome.origin = restoreOrigin()
    outcome.restorePoint = restorePoint()
    outcome.warnings = failures()
    outcome.label = outcome.warnings.first?.encoded
    return outcome
  }

  private mutating func backupResult() -> BackupResult? {
    optional {
      BackupResult(
        id: $0.uint(), node: $0.text(), startedMilliseconds: $0.int64(), endedMilliseconds: $0.int64(),
        outcome: $0.backupOutcome())
    }
  }
}
