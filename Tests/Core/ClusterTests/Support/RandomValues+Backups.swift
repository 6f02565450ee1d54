import Cluster

extension RandomValues {
  mutating func backupSettings() -> BackupSettings? {
    guard bool(), let schedule = try? Schedule("\(below(60)) 2 * * *") else { return nil }
    var settings = BackupSettings(repository: text(), schedule: schedule, drill: optional { _ in schedule })
    (settings.endpoint, settings.region, settings.authorityFile) = (text(), text(), text())
    (settings.accessKey, settings.secretKey, settings.passphrase) = (text(), text(), text())
    (settings.accessKeySecret, settings.secretKeySecret) = (optional { $0.text() }, optional { $0.text() })
    settings.passphraseSecret = optional { $0.text() }
    (settings.usesPathStyle, settings.isRetentionInDays) = (bool(), bool())
    (settings.fullEveryDays, settings.retention, settings.processes) = (int(), int(), int())
    settings.queueLimitBytes = int64()
    return settings
  }

  mutating func backups() -> Backups {
    var backups = Backups()
    guard bool() else { return backups }
    backups.generation = optional {
      BackupGeneration(stanza: $0.text(), systemIdentifier: $0.uint(), cipher: $0.uint())
    }
    (backups.formerStanzas, backups.location, backups.failures) = (texts(), text(), int())
    (backups.ownsRepository, backups.needsBackup, backups.needsFull) = (bool(), bool(), bool())
    (backups.firstBackupMilliseconds, backups.stoppedAt) = (int64(), uint())
    backups.run = optional {
      var run = BackupRun(
        id: $0.uint(), token: $0.text(), request: $0.backupRequest(), node: $0.text(),
        startedMilliseconds: $0.int64())
      (run.phase, run.message) = ($0.raw(3), $0.failure())
      run.origin = $0.restoreOrigin()
      (run.restorePoint, run.warnings) = ($0.restorePoint(), $0.failures())
      return run
    }
    (backups.lastBackup, backups.lastGoodBackup) = (backupResult(), backupResult())
    (backups.lastDrill, backups.lastGoodDrill, backups.lastRestore) = (
      backupResult(), backupResult(), backupResult()
    )
    backups.seed = optional { RestoreSeed(node: $0.text(), token: $0.text(), isInPlace: $0.bool()) }
    (backups.ancestors, backups.restoredFrom, backups.isGuest) = (backupOwners(), restoreOrigin(), bool())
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
    (seen.token, seen.progress, seen.hasGap) = (text(), text(), bool())
    (seen.outcome, seen.archiveFailure) = (optional { $0.backupOutcome() }, optional { $0.failure() })
    (seen.gapReason, seen.confirmedSegment) = (optional { $0.text() }, optional { $0.text() })
    seen.backupWithBadPages = optional { $0.text() }
    seen.conflict = optional { ArchiveConflict(stanza: $0.text(), file: $0.text()) }
    (seen.spooledSegments, seen.spoolFailure) = (int(), optional { $0.failure() })
    (seen.mark, seen.sharingFailure) = (optional { $0.text() }, optional { $0.failure() })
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
    (request.isFull, request.startsOver, request.stopsAtBackup) = (bool(), bool(), bool())
    (request.label, request.copy, request.node) = (
      optional { $0.text() }, optional { $0.text() }, optional { $0.text() }
    )
    (request.targetMilliseconds, request.port) = (optional { $0.int64() }, optional { $0.int() })
    request.abandonsData = bool()
    request.history = optional { $0.text() }
    (request.salvages, request.isJoint, request.point) = (bool(), bool(), restorePoint())
    request.source = optional {
      CopySource(database: $0.text(), repository: $0.backupSettings(), script: $0.text())
    }
    return request
  }

  mutating func backupOutcome() -> BackupOutcome {
    var outcome = BackupOutcome(raw(5), failure())
    (outcome.hasExpiredFormer, outcome.origin) = (bool(), restoreOrigin())
    (outcome.restorePoint, outcome.warnings) = (restorePoint(), failures())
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
