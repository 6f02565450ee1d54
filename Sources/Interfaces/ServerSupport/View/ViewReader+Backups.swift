import APIDocuments
import Cluster

extension ViewReader {
  /// Nil for a database without `backup:`.
  func backupStatus(of database: Database) -> BackupStatus? {
    guard let settings = database.specification.backup else { return nil }
    let (name, backups) = (database.specification.name, database.backups)
    var status = BackupStatus(backups, in: settings) { progress(of: $0, database) }
    // A generation's first backup creates the stanza, and reports archiving's failures itself.
    let isFirstBackup = backups.run?.request.kind == .backup && backups.lastBackup == nil
    if let primary = database.primary, let seen = observation(of: name, on: primary)?.backup,
      status.stanza != nil,
      !isFirstBackup
    {
      (status.archiveFailure, status.hasGap) = (seen.archiveFailure, seen.hasGap)
      (status.gapReason, status.confirmedSegment) = (seen.gapReason, seen.confirmedSegment)
      status.backupWithBadPages = seen.backupWithBadPages
      if let conflict = seen.conflict { status.archiveFailure = "\(conflict)" }
    }
    for node in state.nodes.keys {
      guard let seen = observation(of: name, on: node)?.backup, seen.spooledSegments > 0 else { continue }
      status.spooledSegments = (status.spooledSegments ?? 0) + seen.spooledSegments
      status.archiveFailure =
        status.archiveFailure
        ?? seen.spoolFailure.map {
          "\(seen.spooledSegments) segments wait on the former primary \(node): \($0)"
        }
    }
    status.sharingFailure =
      database.members.sorted().compactMap { observation(of: name, on: $0)?.backup?.sharingFailure }.first
    return status
  }

  func run(of database: Database) -> BackupStatus.Run? {
    database.backups.run.map { $0.status(progress: progress(of: $0, database)) }
  }

  private func progress(of run: BackupRun, _ database: Database) -> String {
    guard let own = observation(of: database.specification.name, on: run.node) else {
      return "waiting for node \(run.node)"
    }
    switch run.phase {
    case .working, .waiting, .lastPass, .finishing:
      return own.backup.flatMap { $0.token == run.token && !$0.progress.isEmpty ? $0.progress : nil }
        ?? "starting"
    case .stopping: return "stopping the services of stack \(database.stack)"
    case .opening:
      return run.request.copy.map { "starting database \($0)" }
        ?? "moving the old data directory away and starting the restored database"
    }
  }
}

extension BackupStatus {
  /// The part that the log has.
  init(_ backups: Backups, in settings: BackupSettings, progress: (BackupRun) -> String) {
    self.init(repository: settings.location)
    stanza = backups.generation?.stanza
    running = backups.run.map { $0.status(progress: progress($0)) }
    (lastBackup, lastGoodBackup) = (backups.lastBackup?.status, backups.lastGoodBackup?.status)
    (lastDrill, lastGoodDrill) = (backups.lastDrill?.status, backups.lastGoodDrill?.status)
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
    return .init(
      id: id, node: node, startedMilliseconds: startedMilliseconds, endedMilliseconds: endedMilliseconds,
      outcome: name,
      message: outcome.message)
  }
}
