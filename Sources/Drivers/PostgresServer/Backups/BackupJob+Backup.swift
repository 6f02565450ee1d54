internal import Cluster
internal import Glibc
internal import Quantities
internal import Support

extension BackupJob {
  func backUp() async throws -> BackupOutcome {
    guard let stanza = pgBackRest.settings.stanza else { throw BackupError("the database has no data yet") }
    let before = try await pgBackRest.catalog()
    try checkOwnership(before)
    guard let (server, connection) = try live.connectToPrimary() else {
      throw BackupError("its server on \(configuration.node) does not run as the primary")
    }
    let options = [
      "--stanza=" + stanza, "--pg1-path=" + directory.data, "--pg1-socket-path=" + server.socketDirectory,
      "--pg1-port=" + server.port, "--pg1-user=postgres",
    ]
    try await awaitArchiving(into: stanza, connection)
    let earlier = before[stanza]?.backups ?? []
    if earlier.isEmpty { try await pgBackRest.run("stanza-create", options) }
    await audit?.check()
    if let segment = audit?.finding.foreignSegment {
      throw BackupError("\(ArchiveConflict(stanza: stanza, file: segment))")
    }
    progress("archiving WAL")
    try await ArchiveQueue(data: directory.data).flush(connection, files: files, pgBackRest: pgBackRest)
    await audit?.check()
    let gap = audit?.finding.gap
    // A gap from here on is not covered by this backup.
    unlink(files.gap)
    do {
      let type = needsFull(after: earlier) ? "full" : "diff"
      try await copy(
        "backup", options + annotations + ["--type=" + type, "--no-expire-auto"], title: "copying files"
      ) {
        [directory] in
        guard !FenceFile.isClosed(in: directory.data) else {
          throw BackupError("the server was fenced meanwhile")
        }
      }
    } catch let error as BackupError where error.cause == .diskFull {
      try? await removeUnfinishedBackups(of: stanza)
      throw error
    }
    let after = try await pgBackRest.catalog()
    guard let backup = after[stanza]?.backups.last else {
      throw BackupError("the repository does not list the backup that was just made")
    }
    // A backup that may not restore must not displace those that do.
    let mayRestore = !backup.hasBadPages && !backup.predatesTablespace(in: directory.data)
    let expiry = mayRestore ? try await expire(in: stanza, after) : nil
    let parts = [
      "\(backup.isFull ? "full" : "differential") backup \(backup.label) of \(SizeText(bytes: backup.databaseBytes)), "
        + "\(SizeText(bytes: backup.storedBytes)) stored",
      backup.hasBadPages ? "the database has pages with wrong checksums" : nil,
      gap.map { "some times before it cannot be restored: \($0)" }, expiry?.note,
    ]
    var outcome = BackupOutcome(.succeeded, FailureText(parts.compactMap(\.self).joined(separator: "; ")))
    outcome.hasExpiredFormer = expiry?.hasExpiredFormer == true
    outcome.warnings = expiry?.warnings ?? []
    // The leader would answer an outdated finding with another backup.
    await audit?.restart()
    return outcome
  }

  private var annotations: [String] {
    let values: [(BackupAnnotation, String?)] = [
      (.cluster, work.owners.first?.cluster), (.database, work.specification.name),
      (.restoredFrom, work.restoredFrom.map { "\($0.stanza)/\($0.label)" }),
    ]
    return values.compactMap { key, value in value.map(key.option) }
  }

  private func checkOwnership(_ catalog: BackupCatalog) throws {
    let own = work.writtenStanzas
    guard !work.ownsRepository,
      catalog.stanzas.contains(where: { !own.contains($0.name) && ($0.error != nil || !$0.backups.isEmpty) })
    else { return }
    let name = work.specification.name
    throw BackupError(
      "the repository holds backups of an earlier database \(name). \(Backups.choices(for: name))",
      .foreignRepository)
  }

  /// The first backup of a generation names the stanza, and another step writes it into the server's configuration.
  private func awaitArchiving(into stanza: String, _ connection: Connection) async throws {
    guard try connection.setting("archive_mode") == "on" else {
      throw BackupError(
        "the server must restart to archive WAL; run `tercet db restart \(work.specification.name) --pending`"
      )
    }
    let isConfigured = try await waitUntil(every: .milliseconds(20), within: .seconds(60)) {
      try connection.setting("archive_command").contains(" \(stanza) ")
    }
    guard isConfigured else {
      throw BackupError(
        "the server does not use Tercet's archive_command; undo any ALTER SYSTEM that sets it")
    }
  }

  /// An hour's tolerance keeps a weekly full backup on its weekday.
  private func needsFull(after backups: [BackupCatalog.Backup]) -> Bool {
    guard !work.request.isFull, let full = backups.last(where: \.isFull) else { return true }
    return Int64(time(nil)) - full.started >= Int64(pgBackRest.settings.fullEveryDays) * 86_400 - 3_600
  }

  /// Frees space in a directory for the WAL archive. pgBackRest would leave that to the next backup.
  private func removeUnfinishedBackups(of stanza: String) async throws {
    guard let path = pgBackRest.directory(of: work.specification.name),
      let known = try await pgBackRest.catalog()[stanza], known.error == nil
    else { return }
    let names = try await pgBackRest.output(["repo-ls", "backup/" + stanza]).split(separator: "\n")
    for name in names
    where name.first?.isNumber == true && !known.backups.contains(where: { $0.label == name }) {
      try await pgBackRest.runUtility("rm", ["-rf", "\(path)/backup/\(stanza)/\(name)"])
    }
  }
}
