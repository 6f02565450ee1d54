internal import Cluster
internal import Glibc
internal import Support
internal import Synchronization

// A tablespace's location is an absolute path, which the live server uses too. So a backup's tablespaces are restored
// into the scratch directory and merged into the default one, and `CREATE TABLESPACE` is never replayed.

extension BackupCatalog.Backup {
  /// Whether the server has a tablespace whose creation lies in the WAL after this backup's start.
  func predatesTablespace(in data: String) -> Bool {
    Directory.names(in: data + "/pg_tblspc").contains { name in
      var status = stat()
      guard lstat("\(data)/pg_tblspc/\(name)", &status) == 0 else { return false }
      // A time in the future came from a wrong clock, and no backup would ever be newer.
      return Int64(status.st_mtim.tv_sec) >= started && status.st_mtim.tv_sec <= time(nil)
    }
  }
}

extension BackupJob {
  /// Recovery to a time goes on until it reads a later commit, so it can run into a tablespace that was created after
  /// that time. Returns the position to stop before if that is what ended the scratch server.
  func positionOfLaterTablespace(_ scratch: ScratchServer, _ tools: Tools) async -> LSN? {
    guard let target = work.request.targetMilliseconds, let position = scratch.refusedTablespace,
      let segment = scratch.lastLogged(after: "restored log file \""),
      let timeline = UInt64(segment.prefix(8), radix: 16)
    else { return nil }
    var tools = tools
    tools.environment = ["TZ": "UTC"]
    let commits = Mutex<[String]>([])
    // It fails at the end of the fetched WAL, after it has printed the records before.
    try? await tools.run(
      "pg_waldump",
      [
        "--path", scratch.data + "/pg_wal", "--timeline", String(timeline), "--start", position.description,
        "--rmgr", "Transaction", "--limit", "100",
      ], in: "/"
    ) { line in
      guard let match = line.firstMatch(of: #/desc: COMMIT\S* (?:\d+: )?([\d-]{10} [\d:.]{15}) UTC/#) else {
        return
      }
      commits.withLock { $0.append(String(match.1)) }
    }
    guard let next = commits.withLock({ $0.first }) else { return nil }
    return next > String(utcText(milliseconds: target).prefix(23)) + "000" ? position : nil
  }
}

extension ScratchServer {
  /// Moves everything into `pg_default` and drops the other tablespaces. Returns a note if there were any.
  func mergeTablespaces(_ server: ServerProcess, progress: (String) -> Void) throws -> String? {
    try allowTablespaceChanges()
    let spaces = try session.connect(to: server).query(
      "SELECT quote_ident(spcname), pg_tablespace_size(oid) FROM pg_tablespace WHERE spcname NOT LIKE 'pg\\_%'",
      within: .seconds(600))
    if !spaces.isEmpty {
      progress("merging tablespaces")
      try checkRoom(for: spaces.reduce(0) { $0 + ($1[1].flatMap { UInt64($0) } ?? 0) })
      let databases = try session.connect(to: server).query(
        """
        SELECT datname, quote_ident(spcname) FROM pg_database JOIN pg_tablespace t ON t.oid = dattablespace
        WHERE datallowconn AND datconnlimit <> -2
        """, within: .seconds(30))
      for row in databases {
        guard let name = row[0], let space = row[1] else { continue }
        try moveRelations(of: name, to: space, server)
        guard space != "pg_default" else { continue }
        let other = try session.connect(
          to: server, database: name == "postgres" ? "template1" : "postgres")
        _ = try other.query(
          "ALTER DATABASE \(try other.quoted(identifier: name)) SET TABLESPACE pg_default",
          within: BackupJob.longestQuery)
      }
    }
    let names = spaces.compactMap { $0[0] }
    for name in names {
      _ = try session.connect(to: server).query("DROP TABLESPACE \(name)", within: BackupJob.longestQuery)
    }
    // A replayed `DROP TABLESPACE` could not remove its link.
    for link in Directory.names(in: tablespaceLinks) {
      try Directory.remove(tablespaceLinks + "/" + link)
    }
    return names.isEmpty
      ? nil : "its tablespaces were merged into pg_default: \(names.joined(separator: ", "))"
  }

  /// `ALTER DATABASE` moves a database only as a whole, so its relations first go to its own tablespace.
  private func moveRelations(
    of database: String, to space: String, _ server: ServerProcess
  )
    throws
  {
    let connection = try session.connect(to: server, database: database)
    let relations = try connection.query(
      """
      SELECT oid::regclass FROM pg_class
      WHERE reltablespace <> 0 AND NOT relisshared AND relpersistence <> 't' AND relkind IN ('r', 'm', 'p', 'i', 'I')
        AND relnamespace <> 'pg_toast'::regnamespace
      """, within: .seconds(600))
    // Postgres has quoted the names.
    for case let relation? in relations.map({ $0[0] }) {
      _ = try connection.query(
        "ALTER TABLE \(relation) SET TABLESPACE \(space)", within: BackupJob.longestQuery)
    }
  }
}
