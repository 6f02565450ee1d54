internal import Cluster
internal import Glibc

extension BackupJob {
  func backUp() async throws -> BackupOutcome {
    guard let stanza = pgBackRest.settings.stanza else { throw BackupError("the database has no data yet") }
    let before = try await pgBackRest.catalog()
    try checkOwnership(before, of: stanza)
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
    progress("archiving WAL")
    try await ArchiveQueue(data: directory.data).flush(connection, files: files, pgBackRest: pgBackRest)
    await audit?.check()
    let gap = audit?.finding.gap
    // A gap from here on is not covered by this backup.
    unlink(files.gap)
    do {
      let type = needsFull(after: earlier) ? "full" : "diff"
      try await copy("backup", options + ["--type=" + type, "--no-expire-auto"], title: "copying files") {
        [directory] in
        guard !FenceFile.isClosed(in: directory.data) else {
          throw BackupError("the server was fenced meanwhile")
        }
      }
    } catch let error as BackupError where error.description.contains("No space left on device") {
      try? await removeUnfinishedBackups(of: stanza)
      throw error
    }
    guard let backup = try await pgBackRest.catalog()[stanza]?.backups.last else {
      throw BackupError("the repository does not list the backup that was just made")
    }
    var outcome = BackupOutcome(
      .succeeded,
      "\(backup.isFull ? "full" : "differential") backup \(backup.label) of \(sizeText(backup.databaseBytes)), "
        + "\(sizeText(backup.storedBytes)) stored"
        + (backup.hasBadPages ? "; the database has pages with wrong checksums" : "")
        + (gap.map { "; some times before it cannot be restored: \($0)" } ?? ""))
    // A backup that may not restore must not displace those that do.
    if !backup.hasBadPages, !backup.predatesTablespace(in: directory.data) {
      try await pgBackRest.run("expire", ["--stanza=" + stanza])
      let after = try await pgBackRest.catalog()
      if let first = earlier.first, first.label != after[stanza]?.backups.first?.label {
        outcome.hasExpiredFormer = await deleteFormerStanzas(in: after)
      }
    }
    // The leader would answer an outdated finding with another backup.
    await audit?.restart()
    return outcome
  }

  private func checkOwnership(_ catalog: BackupCatalog, of stanza: String) throws {
    let own = work.formerStanzas + [stanza]
    guard !work.ownsRepository,
      catalog.stanzas.contains(where: { !own.contains($0.name) && ($0.error != nil || !$0.backups.isEmpty) })
    else { return }
    let name = work.specification.name
    throw BackupError(
      "the repository holds backups of an earlier database \(name). Bring that back with `tercet backup restore \(name) "
        + "--in-place`, or go on with the present data: `tercet backup create \(name) --start-over`",
      .foreignRepository)
  }

  /// The first backup of a generation names the stanza, and another step writes it into the server's configuration.
  private func awaitArchiving(into stanza: String, _ connection: Connection) async throws {
    guard try connection.setting("archive_mode") == "on" else {
      throw BackupError(
        "the server must restart to archive WAL; run `tercet db restart \(work.specification.name) --pending`"
      )
    }
    let deadline = ContinuousClock.now + .seconds(60)
    while try !connection.setting("archive_command").contains(" \(stanza) ") {
      guard .now < deadline else {
        throw BackupError(
          "the server does not use Tercet's archive_command; undo any ALTER SYSTEM that sets it")
      }
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  /// An hour's tolerance keeps a weekly full backup on its weekday.
  private func needsFull(after backups: [BackupCatalog.Backup]) -> Bool {
    guard !work.request.isFull, let full = backups.last(where: \.isFull) else { return true }
    return Int64(time(nil)) - full.started >= Int64(pgBackRest.settings.fullEveryDays) * 86_400 - 3_600
  }

  /// Frees space for the WAL archive.
  private func removeUnfinishedBackups(of stanza: String) async throws {
    guard let known = try await pgBackRest.catalog()[stanza], known.error == nil else { return }
    let names = try await pgBackRest.output(["repo-ls", "backup/" + stanza]).split(separator: "\n")
    for name in names
    where name.first?.isNumber == true && !known.backups.contains(where: { $0.label == name }) {
      _ = try await pgBackRest.output(["--recurse", "repo-rm", "backup/\(stanza)/\(name)"])
    }
  }

  /// Earlier generations are older than a backup that has just expired. Returns whether all of them are gone.
  private func deleteFormerStanzas(in catalog: BackupCatalog) async -> Bool {
    do {
      for stanza in work.formerStanzas where catalog[stanza] != nil {
        try await pgBackRest.run("stop", ["--stanza=" + stanza])
        // It refuses while a server runs in the given directory.
        try await pgBackRest.run("stanza-delete", ["--stanza=" + stanza, "--pg1-path=" + files.state])
      }
      return true
    } catch {
      // The backup itself is good, and the next expiry tries again.
      return false
    }
  }
}
