import APIDocuments
import Cluster

extension ViewReader {
  /// Nil for a database without `backup:`.
  func backupStatus(of database: Database) -> BackupStatus? {
    guard let settings = database.specification.backup else { return nil }
    let (name, backups) = (database.specification.name, database.backups)
    var status = BackupStatus(repository: settings.location)
    status.stanza = backups.generation?.stanza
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
    status.running = run(of: database)
    (status.lastBackup, status.lastGoodBackup) = (backups.lastBackup?.status, backups.lastGoodBackup?.status)
    (status.lastDrill, status.lastGoodDrill) = (backups.lastDrill?.status, backups.lastGoodDrill?.status)
    status.lastRestore = backups.lastRestore?.status
    return status
  }

  func run(of database: Database) -> BackupStatus.Run? {
    database.backups.run.map {
      .init(
        id: $0.id, kind: .init(rawValue: $0.request.kind.description), node: $0.node,
        startedMilliseconds: $0.startedMilliseconds, progress: progress(of: $0, database))
    }
  }

  private func progress(of run: BackupRun, _ database: Database) -> String {
    guard let own = observation(of: database.specification.name, on: run.node) else {
      return "waiting for node \(run.node)"
    }
    switch run.phase {
    case .working:
      return own.backup.flatMap { $0.token == run.token && !$0.progress.isEmpty ? $0.progress : nil }
        ?? "starting"
    case .stopping: return "stopping the services of stack \(database.stack)"
    case .opening:
      return run.request.copy.map { "starting database \($0)" }
        ?? "moving the old data directory away and starting the restored database"
    }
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
