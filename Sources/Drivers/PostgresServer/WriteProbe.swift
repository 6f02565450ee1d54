internal import Glibc

/// Tests whether a server can write, and leaves an idle one without WAL. After any commit, `archive_timeout` ends the
/// segment, and all its 16 MB are streamed to the standby.
///
/// So it syncs a file on the WAL's disk, and commits only if that cannot stand in for a commit.
struct WriteProbe {
  /// A client is writing. If its WAL is stuck, so is the probe's commit.
  private static let hasWriter = "state = 'active' AND backend_xid IS NOT NULL"
  /// A rewound standby accepts no connections before it has replayed its source's insert position. After a segment
  /// switch, that position lies beyond the last record.
  private static let hasNewStandby = "backend_type = 'walsender' AND backend_start > now() - interval '10 s'"
  /// Only the server knows the exact ID at which it refuses writes.
  private static let isNearWraparound = "age(datfrozenxid) >= \(Wraparound.lastAge - 1_000_000)"
  /// `O_TMPFILE`, which Swift does not import.
  private static let unnamed = 0o20_000_000 | O_DIRECTORY

  let directory: DatabaseDirectory

  /// Returns whether the server is a primary. An empty logical message makes a commit flush WAL, and needs no table.
  static func statement(forcingCommit: Bool) -> String {
    """
    SELECT NOT pg_is_in_recovery(), CASE
      WHEN pg_is_in_recovery() THEN NULL
      WHEN \(forcingCommit) OR EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE \(hasWriter) OR \(hasNewStandby))
        OR EXISTS (SELECT FROM pg_database WHERE datconnlimit <> -2 AND \(isNearWraparound))
      THEN pg_logical_emit_message(true, 'tercet', ''::text) END
    """
  }

  /// Returns whether the server is a primary. It blocks while the disk or the server's WAL is stalled.
  @discardableResult
  func run(on connection: Connection) throws -> Bool {
    let statement = Self.statement(forcingCommit: !syncsFile())
    return try connection.query(statement, within: .seconds(3_600)).first?[0] == "t"
  }

  /// The file has no name, because a rewind copies all of `pg_wal`.
  func syncsFile() -> Bool {
    let file = open(directory.data + "/pg_wal", Self.unnamed | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else {
      // NFS has no such files.
      return errno == EOPNOTSUPP && (try? DurableFile.write("", to: directory.path + "/probe")) != nil
    }
    defer { close(file) }
    return write(file, "\n", 1) == 1 && fdatasync(file) == 0
  }
}
