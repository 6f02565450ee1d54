internal import Cluster
internal import Quantities

/// Finds what keeps a server from removing old WAL and old rows. None of it is the manager's, so it only reports.
enum RetentionAudit {
  /// The maximum number of findings of each kind.
  private static let limit = 5
  /// A slot with this suffix is accepted as long as it holds back less than the following.
  private static let disposable = "_disposable"
  private static let toleratedBytes = 1 << 30
  private static let toleratedTransactions = 10_000_000

  /// One statement for a server without findings, which is the usual case.
  private static let overview = """
    SET statement_timeout = '1s';
    SELECT max(age(datfrozenxid)), max(mxid_age(datminmxid)),
      (SELECT count(*) FROM pg_ls_dir('pg_multixact/members')),
      EXISTS (SELECT FROM pg_get_replication_slots() WHERE slot_name !~ '\(ownSlotPattern)'),
      EXISTS (SELECT FROM pg_prepared_xact())
    FROM pg_database WHERE datconnlimit <> -2
    """

  static func findings(_ connection: Connection, isPrimary: Bool) throws -> [ServerFinding] {
    guard let row = try connection.query(overview).first else { return [] }
    let foreign = row[3] == "t" ? try slots(connection) : []
    // Slots are each server's own. The rest is replicated.
    guard isPrimary else { return foreign }
    let numbers = row.prefix(3).map { $0.flatMap { Int($0) } ?? 0 }
    let usage = Wraparound(transactionAge: numbers[0], multixactAge: numbers[1], memberSegments: numbers[2])
    return try usage.findings(connection) + foreign + (row[4] == "t" ? preparedTransactions(connection) : [])
  }

  private static func slots(_ connection: Connection) throws -> [ServerFinding] {
    let rows = try connection.query(
      """
      SELECT slot_name, active, bytes, transactions
      FROM pg_replication_slots,
        coalesce(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn, 0) AS lag,
        greatest(lag, 0) AS bytes, greatest(age(xmin), age(catalog_xmin), 0) AS transactions
      WHERE slot_name !~ '\(ownSlotPattern)' AND (NOT temporary AND slot_name !~ '\(disposable)$'
        OR bytes >= \(toleratedBytes) OR transactions >= \(toleratedTransactions))
      ORDER BY bytes DESC, slot_name LIMIT \(limit)
      """)
    return rows.map { row in
      // A slot's name has only lower-case letters, digits and underscores.
      let name = row[0] ?? ""
      let isActive = row[1] == "t"
      let size = SizeText(bytes: row[2].flatMap { UInt64($0) } ?? 0)
      let vacuum = row[3] == "0" ? "" : " and the vacuum of \(row[3] ?? "") transactions"
      return ServerFinding(
        .slot,
        "the \(isActive ? "active" : "inactive") replication slot \(name) holds back \(size) of WAL\(vacuum). It "
          + "exists only on this server, so a switchover leaves it behind and a copy removes it; "
          + "\(isActive ? "stop its consumer and " : "")run `SELECT pg_drop_replication_slot('\(name)')`"
          + (name.hasSuffix(disposable) ? "" : ", or accept that with a name that ends in \(disposable)"))
    }
  }

  /// A transaction manager ends its transactions within seconds.
  private static func preparedTransactions(_ connection: Connection) throws -> [ServerFinding] {
    let rows = try connection.query(
      """
      SELECT quote_literal(gid), quote_ident(database), to_char(prepared AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI'),
        age(transaction),
        (SELECT string_agg(DISTINCT relation::regclass::text, ', ') FROM pg_locks
          WHERE pid IS NULL AND relation IN (SELECT oid FROM pg_class WHERE relkind IN ('r', 'p'))
            AND prepared.database = current_database() AND virtualtransaction IN (
              SELECT virtualtransaction FROM pg_locks WHERE pid IS NULL AND transactionid = transaction))
      FROM pg_prepared_xacts AS prepared
      WHERE prepared.prepared < now() - interval '1 minute' OR age(transaction) >= \(toleratedTransactions)
      ORDER BY age(transaction) DESC LIMIT \(limit)
      """)
    return rows.map { row in
      let texts = row.map { printable($0 ?? "") }
      return ServerFinding(
        .prepared,
        "the transaction \(texts[0]) was prepared at \(texts[2]) UTC and never ended; it holds back the vacuum of "
          + "\(texts[3]) transactions and keeps its locks\(row[4] == nil ? "" : " on \(texts[4])"); in the database "
          + "\(texts[1]), run `ROLLBACK PREPARED \(texts[0])` or `COMMIT PREPARED \(texts[0])`")
    }
  }
}
