internal import Cluster
internal import Support

extension BackupJob {
  /// The backup that a restore or a drill begins with, and where it comes from.
  func choose(from catalog: BackupCatalog) async throws -> (BackupCatalog.Backup, RestoreOrigin) {
    let request = work.request
    let name = work.specification.name
    var histories = catalog.histories
    // Only a choice among other databases' histories depends on when they ended.
    if histories.count > 1, request.history == nil,
      catalog[pgBackRest.settings.stanza]?.backups.isEmpty != false
    {
      for (place, history) in histories.enumerated() {
        guard let stanza = catalog[history.stanza], let time = try await pgBackRest.lastArchived(in: stanza)
        else { continue }
        histories[place].lastWritten = max(history.lastWritten, time)
      }
    }
    let choice = work.choose(among: histories)
    // An older generation must not pass for the latest state.
    let asked = request.history ?? (request.label == nil ? work.writtenStanzas.last : nil)
    if let stanza = catalog.stanzas.first(where: {
      $0.error != nil && (choice == .noBackup || $0.name == asked)
    }) {
      throw BackupError(
        "the backups in \(stanza.name) cannot be read: \(pgBackRest.explain(stanza.error ?? ""))")
    }
    switch choice {
    case .history(let chosen):
      guard let stanza = catalog[chosen], let history = histories.first(where: { $0.stanza == chosen }) else {
        preconditionFailure("the choice is one of the catalog's histories")
      }
      let backup = try await newestUsableBackup(in: stanza)
      return (backup, RestoreOrigin(cluster: work.writer(of: history), stanza: chosen, label: backup.label))
    case .noBackup, .onlyEarlier, .ambiguous:
      throw BackupError(
        FailureText(work.explain(choice, for: name, kind: "database") { utcText(milliseconds: $0) }))
    }
  }

  private func newestBackup(in stanza: BackupCatalog.Stanza, before record: RestorePoint.Record) async throws
    -> BackupCatalog.Backup
  {
    for backup in stanza.backups.reversed()
    where backup.end <= record.position && backup.timeline <= record.timeline {
      if backup.timeline == record.timeline { return backup }
      let history = try await pgBackRest.output([
        "repo-get", "archive/\(stanza.name)/\(backup.archive)/" + RecoveryPath.fileName(of: record.timeline),
      ])
      if let fork = forkPosition(of: backup.timeline, history: history), backup.end <= fork { return backup }
    }
    throw BackupError("the backups of history \(stanza.name) from before the restore point have expired")
  }

  private func newestUsableBackup(in stanza: BackupCatalog.Stanza) async throws -> BackupCatalog.Backup {
    if let record = work.request.point?.record { return try await newestBackup(in: stanza, before: record) }
    func fits(_ backup: BackupCatalog.Backup) -> Bool {
      work.request.fits(label: backup.label, ended: backup.ended)
    }
    guard let newest = stanza.backups.last(where: fits) else {
      preconditionFailure("the stanza was chosen because it has a backup that fits")
    }
    guard !work.request.stopsAtBackup else { return newest }
    let history = await latestHistory(of: stanza)
    guard let backup = stanza.usableBackups(history: history).last(where: fits) else {
      throw BackupError(
        "backup \(newest.label) was made on a replaced primary; it only restores with `--to backup`")
    }
    return backup
  }

  /// The first backup that restores times beyond the end of a replay; nil too if the WAL cannot be listed.
  func firstUsableBackup(in stanza: BackupCatalog.Stanza, after backup: BackupCatalog.Backup, beyond end: LSN)
    async -> BackupCatalog.Backup?
  {
    // Most replays end after the last backup, and need no listing.
    guard stanza.backups.contains(where: { $0.start > end }),
      let reaches = try? await pgBackRest.reaches(in: stanza)
    else { return nil }
    var listed = stanza
    listed.reaches = reaches
    return listed.firstBackup(after: backup, beyond: end, history: await latestHistory(of: stanza))
  }

  /// The history file of the last segment's timeline; empty if every backup is on that timeline, or it cannot be read.
  private func latestHistory(of stanza: BackupCatalog.Stanza) async -> String {
    guard let timeline = stanza.lastSegment?.prefix(8), let archive = stanza.archive,
      stanza.backups.contains(where: { $0.timeline != UInt64(timeline, radix: 16) }),
      let history = try? await pgBackRest.output([
        "repo-get", "archive/\(stanza.name)/\(archive)/\(timeline).history",
      ])
    else { return "" }
    return history
  }
}
