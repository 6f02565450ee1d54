internal import Cluster
internal import Glibc

extension BackupJob {
  /// A restore leaves at least this much free for the live servers on the disk.
  private static let reservedBytes: UInt64 = 256 << 20

  /// Restores into a directory of its own and replays the WAL there. A drill then checks the data and deletes it.
  func restore() async throws -> BackupOutcome {
    let scratch = ScratchServer(
      token: work.token, configuration: configuration, files: files, owner: pgBackRest.owner)
    // The log may rely on this data already.
    if let message = DurableFile.text(scratch.marker) { return BackupOutcome(.succeeded, message) }
    try scratch.remove()
    do {
      let message = try await restore(into: scratch)
      try Task.checkCancellation()
      if work.request.kind == .drill {
        try scratch.remove()
      } else {
        try DurableFile.write(message, to: scratch.marker)
      }
      return BackupOutcome(.succeeded, message)
    } catch {
      PgBackRest.kill(naming: pgBackRest.file)
      try? scratch.remove()
      throw error
    }
  }

  private func restore(into scratch: ScratchServer) async throws -> String {
    let (request, isDrill) = (work.request, work.request.kind == .drill)
    // Replaying `CREATE TABLESPACE` would write into the live server's directory.
    guard Folder.names(in: folder.data + "/pg_tblspc").isEmpty else {
      throw BackupError("a database with tablespaces cannot be restored beside its running server")
    }
    let warning = isDrill || request.stopsAtBackup ? nil : try await archiveLiveServer()
    let catalog = try await pgBackRest.catalog()
    let backup = try await choose(from: catalog)
    let tools = try await configuration.tools(version: Int(backup.version))
    try checkRoom(for: backup)
    let watchRoom: @Sendable () throws -> Void = { [configuration] in
      guard let free = Folder.freeBytes(of: configuration.dataFolder), free < Self.reservedBytes else {
        return
      }
      throw BackupError(
        "the disk of \(configuration.dataFolder) on \(configuration.node) is nearly full; make room")
    }
    try scratch.create()
    let options = ["--stanza=" + backup.stanza, "--pg1-path=" + scratch.data]
    do {
      try await copy(
        "restore",
        options + ["--set=" + backup.label, "--type=none", "--tablespace-map-all=" + scratch.tablespaces],
        title: "restoring the files of \(backup.label)", check: watchRoom)
    } catch let error as BackupError where Self.showsDamage(error.description) {
      throw BackupError("backup \(backup.label) is damaged: \(error)", .damaged)
    }
    guard Folder.names(in: scratch.data + "/pg_tblspc").isEmpty else {
      throw BackupError("backup \(backup.label) has tablespaces, which Tercet does not restore")
    }
    let fetch = ([pgBackRest.program, "--config=" + pgBackRest.file] + options).map(shellQuoted).joined(
      separator: " ")
    try await scratch.start(for: work, fetchingWith: fetch, tools)
    let server = try await awaitRecovery(of: scratch, from: backup, check: watchRoom)
    let lastCommit = try checkEnd(of: server, catalog[backup.stanza], from: backup)
    if isDrill { try await check(server, from: backup, tools) }
    if let copy = request.copy { try rename(to: copy, on: server) }
    progress("stopping the scratch server")
    try await scratch.stop(tools)
    return "backup \(backup.label) restored" + (isDrill ? " and checked" : "")
      + (lastCommit.map { "; last commit at \($0)" } ?? "") + (warning.map { "; \($0)" } ?? "")
  }

  /// Brings the archive up to now. The live server may be broken, so a failure is only a warning, which is returned.
  private func archiveLiveServer() async throws -> String? {
    guard pgBackRest.settings.stanza != nil else { return nil }
    do {
      try await pgBackRest.checkRepository()
      guard let (_, connection) = try connectToPrimary() else { return nil }
      try await archiveNow(connection)
      return nil
    } catch {
      try Task.checkCancellation()
      return "later commits may be missing: \(error)"
    }
  }

  private func choose(from catalog: BackupCatalog) async throws -> BackupCatalog.Backup {
    let own = work.formerStanzas + [pgBackRest.settings.stanza].compactMap(\.self)
    let candidates = catalog.candidates(for: work.request, own: own)
    let unreadable = catalog.stanzas.filter { $0.error != nil }
    // An older generation must not pass for the latest state.
    if let stanza = unreadable.first(where: {
      candidates.isEmpty || $0.name == own.last && work.request.label == nil
    }) {
      throw BackupError(
        "the backups in \(stanza.name) cannot be read: \(pgBackRest.explain(stanza.error ?? ""))")
    }
    guard let stanza = catalog[candidates.first?.stanza] else {
      let name = work.request.label.map { "backup \($0)" } ?? "backup"
      let time =
        work.request.targetMilliseconds.map { " that ended before \(utcText(milliseconds: $0))" } ?? ""
      throw BackupError(
        "\(pgBackRest.settings.location) has no \(name)\(time); see `tercet backup ls \(work.specification.name)`"
      )
    }
    if work.request.label == nil, work.request.targetMilliseconds == nil, !work.formerStanzas.isEmpty,
      stanza.name != pgBackRest.settings.stanza
    {
      throw BackupError(
        "the present data has no backup yet; run `tercet backup create \(work.specification.name)`, or choose "
          + "the earlier history with `--backup \(candidates[0].label)`")
    }
    // A primary that was cut off may have finished a backup with WAL that its successor never received.
    guard !work.request.stopsAtBackup, let timeline = stanza.lastSegment?.prefix(8),
      let archive = stanza.archive,
      UInt64(timeline, radix: 16) != candidates[0].timeline,
      let history = try? await pgBackRest.output([
        "repo-get", "archive/\(stanza.name)/\(archive)/\(timeline).history",
      ])
    else { return candidates[0] }
    guard
      let backup = candidates.first(where: {
        $0.end <= forkPosition(of: $0.timeline, history: history) ?? $0.end
      })
    else {
      throw BackupError(
        "backup \(candidates[0].label) was made on a replaced primary; it only restores with `--to backup`")
    }
    return backup
  }

  private func checkRoom(for backup: BackupCatalog.Backup) throws {
    let needed = backup.databaseBytes + Self.reservedBytes
    if let free = Folder.freeBytes(of: configuration.dataFolder), free < needed {
      throw BackupError(
        "\(sizeText(needed)) are needed in \(configuration.dataFolder) on \(configuration.node), "
          + "and \(sizeText(free)) are free")
    }
  }

  private static func showsDamage(_ error: String) -> Bool {
    ["checksum", "zst error", "missing file", "unexpected eof", "deciphered", "manifest", "failed with 404"]
      .contains { error.contains($0) }
  }

  private func awaitRecovery(
    of scratch: ScratchServer, from backup: BackupCatalog.Backup, check: () throws -> Void
  ) async throws -> ServerProcess {
    var reportedAt: ContinuousClock.Instant?
    while let server = ServerProcess.running(in: scratch.data) {
      if server.status == "ready" { return server }
      if reportedAt.map({ .now - $0 > .seconds(1) }) ?? true {
        reportedAt = .now
        try check()
        progress(
          "replaying WAL"
            + (scratch.lastLogged(after: "restored log file ").map {
              ": \($0.filter { $0 != "\"" }.prefix(24))"
            } ?? ""))
      }
      try await Task.sleep(for: .milliseconds(20))
    }
    let lastCommit = scratch.lastLogged(after: "last completed transaction was at log time ")
    guard scratch.lastLogged(after: "recovery ended before configured recovery target") == nil else {
      throw BackupError(
        "the archived WAL ends before that time" + (lastCommit.map { "; its last commit is at \($0)" } ?? ""))
    }
    let reason = scratch.lastLogged(after: "ERROR: [").map { pgBackRest.explain("ERROR: [" + $0) }
    let fatal = scratch.lastLogged(after: "FATAL:  ") ?? scratch.lastLogged(after: "PANIC:  ")
    guard let text = reason ?? fatal, !text.contains("signal") else {
      throw BackupError("the scratch server was ended while it replayed WAL")
    }
    let isDamaged = Self.showsDamage(text) || ServerLog.showsDamage(text)
    throw BackupError(
      "the WAL after backup \(backup.label) cannot be replayed: \(text)", isDamaged ? .damaged : .failed)
  }

  /// Postgres takes a missing or damaged segment for the end of the WAL and starts without a word.
  ///
  /// - Returns: the time of the last commit that was replayed.
  private func checkEnd(
    of server: ServerProcess, _ stanza: BackupCatalog.Stanza?, from backup: BackupCatalog.Backup
  )
    throws -> String?
  {
    let row = try Connection(to: server, within: .seconds(30)).query(
      """
      SELECT pg_last_xact_replay_timestamp(), pg_walfile_name(pg_last_wal_replay_lsn() + 1)
      """, within: .seconds(30)
    ).first
    let lastCommit = row?[0]
    guard work.request.targetMilliseconds == nil, !work.request.stopsAtBackup, let reached = row?[1],
      let last = stanza?.lastSegment, reached.dropFirst(8) < last.dropFirst(8)
    else { return lastCommit }
    throw BackupError(
      "the WAL after backup \(backup.label) has a gap or is damaged at segment \(reached.dropFirst(8)); "
        + "what comes before restores with `--to \(lastCommit.map { "'\($0)'" } ?? "backup")`", .damaged)
  }

  /// Reads every table and B-tree index, which also verifies their pages' checksums.
  private func check(_ server: ServerProcess, from backup: BackupCatalog.Backup, _ tools: Tools) async throws
  {
    progress("checking tables and indexes")
    do {
      try await tools.run(
        "pg_amcheck",
        [
          "--all", "--install-missing", "--on-error-stop", "--jobs", String(pgBackRest.settings.processes),
          "--host",
          server.socketFolder, "--port", server.port, "--username", "postgres",
        ], in: "/")
    } catch PostgresError.toolFailed(_, "status 2", let message) {
      throw BackupError("the data of backup \(backup.label) is corrupt: \(message)", .damaged)
    }
    guard !backup.hasBadPages else {
      throw BackupError(
        "backup \(backup.label) holds pages with wrong checksums, as the database did", .damaged)
    }
  }

  /// Clients find a database under its name in the cluster.
  private func rename(to name: String, on server: ServerProcess) throws {
    let connection = try Connection(to: server, within: .seconds(30))
    let (old, new) = (
      try connection.quoted(identifier: work.specification.name), try connection.quoted(identifier: name)
    )
    let owner = try connection.quoted(identifier: work.specification.owner)
    // The manager needs the database `postgres`.
    _ = try connection.query(
      work.specification.name == "postgres"
        ? "CREATE DATABASE \(new) TEMPLATE \(old) OWNER \(owner)" : "ALTER DATABASE \(old) RENAME TO \(new)",
      within: .seconds(3_600))
  }
}
