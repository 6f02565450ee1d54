import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  /// The status of the backups, or nil for a database without `backup:`.
  func backupStatus(of database: Database) -> BackupStatus? {
    guard let settings = database.specification.backup else { return nil }
    let name = database.specification.name
    let backups = database.backups
    var status = backupStatus(backups, of: database.stack, in: settings) { progress(of: $0, database) }
    status.recoveredKeys = state.recoveredKeys(in: settings)
    // A generation's first backup creates the stanza in its turn, and reports archiving's failures itself.
    let isFirstBackup =
      backups.run?.request.kind == .backup && (backups.lastBackup == nil || backups.lacksBackup)
    if let primary = database.primary, let seen = observation(of: name, on: primary)?.backup,
      status.stanza != nil,
      !isFirstBackup
    {
      status.archiveFailure = seen.archiveFailure?.encoded
      status.hasGap = seen.hasGap
      status.gapReason = seen.gapReason
      status.confirmedSegment = seen.confirmedSegment
      status.backupWithBadPages = seen.backupWithBadPages
      if let conflict = seen.conflict { status.archiveFailure = "\(conflict)" }
    }
    for node in state.nodes.keys {
      guard let seen = observation(of: name, on: node)?.backup, seen.spooledSegments > 0 else { continue }
      status.spooledSegments = (status.spooledSegments ?? 0) + seen.spooledSegments
      status.archiveFailure =
        status.archiveFailure
        ?? seen.spoolFailure.map {
          "\(seen.spooledSegments) segments wait on the former primary \(node): \($0.encoded)"
        }
    }
    status.sharingFailure =
      database.members.sorted().compactMap { observation(of: name, on: $0)?.backup?.sharingFailure }.first?
      .encoded
    return status
  }

  private func backupStatus(
    _ backups: Backups, of stack: String, in settings: BackupSettings, progress: (BackupRun) -> String
  )
    -> BackupStatus
  {
    var status = BackupStatus(backups, in: settings, progress: progress)
    for result in [\BackupStatus.lastBackup, \.lastDrill, \.lastRestore] {
      guard let text = status[keyPath: result]?.message else { continue }
      status[keyPath: result]?.message = disclose(FailureText(text), ofStack: stack)
    }
    guard !state.isRehearsal else {
      // `recoveryUnconfirmed` is the one problem, and has the one remedy.
      if backups.isSuspended { status.lastBackup = nil }
      return status
    }
    guard let seconds = backups.overdueSeconds(by: settings.schedule, at: view.wallClockMilliseconds) else {
      return status
    }
    let delay = DurationText(seconds: seconds).rounded()
    status.overdue =
      "its \(backups.lastGoodBackup == nil ? "first " : "")backup is overdue by \(delay)"
      + (status.running.map { " (\($0.kind) on \($0.node): \($0.progress))" } ?? "")
    return status
  }

  func run(of database: Database) -> BackupStatus.Run? {
    database.backups.run.map { $0.status(progress: progress(of: $0, database)) }
  }

  private func progress(of run: BackupRun, _ database: Database) -> String {
    guard let own = observation(of: database.specification.name, on: run.node) else {
      return progress(onSilent: run.node)
    }
    switch run.phase {
    case .waiting: return "waiting for the restore of its volume"
    case .working, .marking, .lastMarking, .lastPass, .finishing, .staged:
      return own.backup.flatMap { $0.token == run.token && !$0.progress.isEmpty ? $0.progress : nil }
        ?? "starting"
    case .stopping: return "stopping the services of stack \(database.stack)"
    case .opening:
      return run.request.copy.map { "starting database \($0)" }
        ?? "moving the old data directory away and starting the restored database"
    }
  }
}

// MARK: Volumes

extension ViewReader {
  func backupStatus(of volume: VolumeState, in settings: BackupSettings) -> BackupStatus {
    var status = backupStatus(volume.backups, of: volume.stack, in: settings) { progress(of: $0, volume) }
    status.sharingFailure = sharingFailure(foundBy: volume.repositoryStepID)
    status.overdue = overdueJob(of: volume) ?? status.overdue
    // No node has an empty name, so all homes count.
    let connected = state.storage.volumes(restoredWith: volume, on: "")
    if !connected.isEmpty { status.connectedVolumes = connected }
    return status
  }

  private func overdueJob(of volume: VolumeState) -> String? {
    guard let run = volume.backups.run, run.phase == .waiting,
      let job = state.storage.runningExcludedJob(of: volume),
      view.wallClockMilliseconds - run.startedMilliseconds
        > volume.specification.procedure.timeLimit.milliseconds
    else { return nil }
    return "its backup is overdue: it has waited for job \(job) longer than its `time_limit`; "
      + "if that hangs, run `tercet job stop \(job)`"
  }

  /// The backups of the volumes that have `x-backup`, by name.
  var volumeBackups: [(name: String, backup: BackupStatus)] {
    state.volumes.values.compactMap { volume in
      volume.specification.backup.map { (volume.name, backupStatus(of: volume, in: $0)) }
    }
  }

  func sharingFailure(foundBy step: String?) -> String? {
    guard let id = step else { return nil }
    for node in state.nodes.keys {
      let outcome = freshReport(of: node)?.volumeSteps.first { $0.id == id }?.outcome
      if let outcome, outcome.verdict != .succeeded { return "node \(node) \(outcome.message.encoded)" }
    }
    return nil
  }

  private func progress(ofDatabaseOf volume: VolumeState) -> String {
    guard let database = state.backups.database(of: volume) else { return "starting" }
    let name = database.specification.name
    return run(of: database).map { "waiting for the \($0.kind) of database \(name): \($0.progress)" }
      ?? "waiting for database \(name)"
  }

  private func progress(of run: BackupRun, _ volume: VolumeState) -> String {
    switch run.phase {
    case .waiting:
      state.storage.runningExcludedJob(of: volume).map { "waiting for job \($0)" }
        ?? progress(ofDatabaseOf: volume)
    case .staged: progress(ofDatabaseOf: volume)
    case .marking, .lastMarking: "making a restore point in its database"
    case .stopping: "stopping its services"
    case .opening:
      "putting the restored data in place: \(progress(ofStep: run.stepID, on: run.node, using: []))"
    case .working, .lastPass, .finishing:
      progress(ofStep: run.stepID, on: run.node, using: [volume.specification.source])
    }
  }
}

extension BackupStatus {
  /// The part that the log has.
  init(_ backups: Backups, in settings: BackupSettings, progress: (BackupRun) -> String) {
    self.init(repository: settings.location)
    stanza = backups.generation?.stanza
    running = backups.run.map { $0.status(progress: progress($0)) }
    lastBackup = backups.lastBackup?.status
    lastGoodBackup = backups.lastGoodBackup?.status
    lastDrill = backups.lastDrill?.status
    lastGoodDrill = backups.lastGoodDrill?.status
    lastRestore = backups.lastRestore?.status
    restoredFrom = backups.restoredFrom.map { "\($0.stanza)/\($0.label)" }
  }
}

extension BackupRun {
  fileprivate func status(progress: String) -> BackupStatus.Run {
    .init(
      id: id, kind: .init(rawValue: request.kind.description), node: node,
      startedMilliseconds: startedMilliseconds, progress: progress)
  }
}

extension BackupResult {
  var status: BackupStatus.Result {
    let name: BackupStatus.Result.Outcome =
      switch outcome.verdict {
      case .succeeded: .succeeded
      case .failed: .failed
      case .damaged: .damaged
      case .foreignRepository: .foreignRepository
      case .cancelled: .cancelled
      }
    var result = BackupStatus.Result(
      id: id, node: node, startedMilliseconds: startedMilliseconds, endedMilliseconds: endedMilliseconds,
      outcome: name,
      message: outcome.message.encoded)
    if !outcome.warnings.isEmpty { result.warnings = outcome.warnings.map(\.encoded) }
    return result
  }
}
