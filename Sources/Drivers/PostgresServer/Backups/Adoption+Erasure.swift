internal import Cluster

// A copy's SQL changes rows, but their former values stay in derived data, in dead rows and in the WAL. From there they
// would reach the copy's own backups.

extension Adoption {
  /// Removes from the data's files all values that the SQL has changed or deleted.
  func eraseFormerValues(in database: String) throws {
    try refreshMaterializedViews(in: database)
    let connection = try session.connect(to: server, database: database)
    try run("DELETE FROM pg_statistic; DELETE FROM pg_statistic_ext_data", connection)
    try run("VACUUM FULL", connection)
    try run("ANALYZE", connection)
    // The checkpoint deletes the earlier segments, because a scratch server recycles none.
    try run("SELECT pg_switch_wal()", connection)
    try run("CHECKPOINT", connection)
  }

  /// All are emptied first, so a view that reads another fails until that one has its new rows.
  private func refreshMaterializedViews(in database: String) throws {
    let connection = try session.connect(to: server, database: database)
    var waiting = try connection.query(
      "SELECT format('%I.%I', schemaname, matviewname) FROM pg_matviews WHERE ispopulated",
      within: .seconds(30)
    ).compactMap { $0[0] }
    // The views' functions may rely on the search path. They run with the rights of the view's owner.
    try run("SET search_path = \"$user\", public", connection)
    for view in waiting { try run("REFRESH MATERIALIZED VIEW \(view) WITH NO DATA", connection) }
    while !waiting.isEmpty {
      let failed = try waiting.filter { try !refresh($0, connection) }
      guard failed.count < waiting.count else {
        throw BackupError(
          "the materialized view \(quoting: failed[0]) holds the former values and cannot be refreshed, so \(database) "
            + "keeps its data; drop the view in the SQL file, or refresh it there WITH NO DATA")
      }
      waiting = failed
    }
  }

  private func refresh(_ view: String, _ connection: Connection) throws -> Bool {
    do {
      try run("REFRESH MATERIALIZED VIEW \(view)", connection)
      return true
    } catch PostgresError.queryFailed {
      return false
    }
  }
}
