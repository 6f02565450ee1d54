internal import Cluster
internal import Support

// The checks of restored data, made on the scratch server before anything else changes.

extension BackupJob {
  /// How a run knows that it has reached the present.
  enum Proof {
    /// The restored data must hold this run's `TestCommit`. The text says why archiving it may have failed.
    case testCommit(failure: FailureText?)
    /// The primary made no test commit, for this reason.
    case unavailable(FailureText)
  }

  /// Has the primary commit and archive. Nil if the run needs nothing newer than the archive has.
  func prepareProof() async throws -> Proof? {
    // A test commit would write to a copy's source.
    guard pgBackRest.settings.stanza != nil, !work.request.stopsAtBackup, work.target == nil,
      work.request.point?.record == nil
    else {
      return nil
    }
    progress("archiving WAL")
    guard work.request.kind == .restore else {
      guard work.request.kind == .drill else { return nil }
      try await awaitTestCommit()
      return .testCommit(failure: nil)
    }
    guard let audit else { return .unavailable("the primary is not on \(configuration.node)") }
    do {
      // A restore to a time needs a later commit too.
      return .testCommit(failure: try await audit.archive(TestCommit(token: work.token)))
    } catch {
      // The live server may be the reason for the restore.
      try Task.checkCancellation()
      return .unavailable("\(error)")
    }
  }

  /// The primary's manager makes a drill's commit; this node's server shows how far that is.
  private func awaitTestCommit() async throws {
    let began = ContinuousClock.now
    try await waitUntil(every: .milliseconds(250)) {
      // The server may be restarting.
      let stage = live.readyServer.flatMap {
        try? TestCommit(token: work.token).stage(on: live.connect(to: $0))
      }
      if stage == .flushed || stage == .committed && .now - began > .seconds(1_800) { return true }
      guard stage != nil || .now - began < .seconds(120) else {
        throw BackupError(
          "the primary's test commit did not reach \(configuration.node) within 2 minutes; see `tercet db status "
            + "\(work.specification.name)`")
      }
      return false
    }
  }

  /// Postgres takes a missing or damaged segment for the end of the WAL and starts without an error.
  ///
  /// - Returns: the time of the last commit that was replayed, and a warning if later ones may exist.
  func checkEnd(
    of replay: Replay, in scratch: ScratchServer, _ stanza: BackupCatalog.Stanza?,
    from backup: BackupCatalog.Backup, proof: Proof?
  ) throws -> (lastCommit: String?, warning: FailureText?) {
    let lastCommit = replay.lastCommit
    guard replay.isToEnd else { return (lastCommit, nil) }
    let connection = try scratch.session.connect(to: replay.server)
    let remedy = replay.remedy
    if let gap = try gap(after: backup, of: stanza, on: connection) {
      throw BackupError("\(gap); \(remedy)", .damaged)
    }
    // The test commit follows every commit that the run has to restore.
    if try TestCommit(token: work.token).stage(on: connection) != nil { return (lastCommit, nil) }
    if let shortfall = replay.shortfall {
      throw BackupError("the newest commits cannot be restored: \(shortfall); \(remedy)", .damaged)
    }
    // An earlier stanza ends where its history did.
    guard backup.stanza == pgBackRest.settings.stanza, let proof else { return (lastCommit, nil) }
    switch proof {
    case .unavailable(let reason):
      return (lastCommit, "later commits may be missing: \(reason)")
    case .testCommit(let failure):
      throw BackupError(
        "the archive lacks the primary's newest commits; \(remedy); "
          + (failure ?? "`tercet status` shows why WAL is not archived"))
    }
  }

  /// Names the segment at which a replay to the end of the WAL has stopped; nil unless the archive has later segments.
  func gap(after backup: BackupCatalog.Backup, of stanza: BackupCatalog.Stanza?, on connection: Connection)
    throws -> FailureText?
  {
    let reached = try connection.query(
      "SELECT pg_walfile_name(pg_last_wal_replay_lsn() + 1)", within: .seconds(30)
    ).first?[0]
    guard let reached, let last = stanza?.lastSegment, reached.dropFirst(8) < last.dropFirst(8) else {
      return nil
    }
    return "the WAL after backup \(backup.label) has a gap or is damaged at segment \(reached.dropFirst(8))"
  }

  /// Whether a `DROP DATABASE` has destroyed the site's database or one of its stores, and has not committed.
  func isInsideDrop(_ connection: Connection) throws -> Bool {
    let destroyed = try connection.query(
      "SELECT datname FROM pg_database WHERE datconnlimit = -2", within: .seconds(30))
    return ([work.specification.name] + work.restoredStores.map(\.name)).contains { destroyed.contains([$0]) }
  }

  func insideDrop(after lastCommit: String?) -> BackupError {
    let time = lastCommit.map { "'\($0)'" } ?? "the drop"
    let stores = work.restoredStores.isEmpty ? "" : " or of one of its shared volumes"
    return BackupError(
      "the restored data ends inside a DROP DATABASE of \(work.specification.name)\(stores); "
        + "restore with `--to` and a time before \(time)")
  }

  /// Opens the site's database and its stores, and reads from each of their tables. Returns notes for the operator.
  func checkDatabase(of scratch: ScratchServer, _ server: ServerProcess, lastCommit: String?) throws
    -> [FailureText]
  {
    progress("reading the restored database")
    let name = work.specification.name
    let connection = try scratch.session.connect(to: server)
    let row = try connection.query(
      "SELECT datallowconn FROM pg_database WHERE datname = $1", [name], within: .seconds(30)
    ).first
    guard let row else {
      throw BackupError("database \(name) is dropped in the restored data; restore to an earlier time")
    }
    guard try !isInsideDrop(connection) else { throw insideDrop(after: lastCommit) }
    var notes: [FailureText] = []
    if row[0] == "f" {
      _ = try connection.query(
        "ALTER DATABASE \(try connection.quoted(identifier: name)) ALLOW_CONNECTIONS true",
        within: .seconds(30))
      notes.append("it allows connections again")
    }
    let unreadable: FailureText?
    do {
      unreadable =
        try scratch.session.connect(to: server, database: name).firstUnreadableTable()
        ?? firstUnreadableStore(of: scratch, server)
    } catch let error as PostgresError {
      throw BackupError(
        "the restored database \(name) cannot be opened: \(error); choose an earlier backup or time", .damaged
      )
    }
    guard let unreadable else { return notes }
    // A copy replaces nothing, and its other tables may be all that is left.
    guard work.request.copy == nil else { return notes + [unreadable] }
    throw BackupError(
      "\(unreadable); choose an earlier backup, or restore with --into to save the other tables", .damaged)
  }

  /// A store that the data lacks is not damage: its volume was shared later, and is filled again.
  private func firstUnreadableStore(of scratch: ScratchServer, _ server: ServerProcess) throws -> FailureText?
  {
    let present = try scratch.session.connect(to: server).query(
      "SELECT datname FROM pg_database WHERE datallowconn", within: .seconds(30))
    for store in work.restoredStores where present.contains([store.name]) {
      do {
        let connection = try scratch.session.connect(to: server, database: store.name)
        if let table = try connection.firstUnreadableTable() { return "in \(store.subject), \(table)" }
      } catch let error as PostgresError {
        return "the restored \(store.subject) cannot be opened: \(error)"
      }
    }
    return nil
  }

  /// Reads every table and B-tree index of all databases, which also verifies their pages' checksums.
  func checkAllPages(
    of scratch: ScratchServer, _ server: ServerProcess, from backup: BackupCatalog.Backup, _ tools: Tools
  ) async throws {
    progress("checking tables and indexes")
    var tools = tools
    tools.environment = scratch.session.environment
    do {
      try await tools.run(
        "pg_amcheck",
        [
          "--all", "--install-missing", "--on-error-stop", "--jobs", String(pgBackRest.settings.processes),
          "--host", server.socketDirectory, "--port", server.port, "--username", "postgres",
        ], in: "/")
    } catch PostgresError.toolFailed(_, .exited(2), let message) {
      throw BackupError("the data of backup \(backup.label) is corrupt: \(quoting: message)", .damaged)
    }
    guard !backup.hasBadPages else {
      throw BackupError(
        "backup \(backup.label) holds pages with wrong checksums, as the database did", .damaged)
    }
  }
}
