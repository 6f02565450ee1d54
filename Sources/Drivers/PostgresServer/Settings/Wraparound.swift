internal import Cluster

/// How far a primary has used up the counters that only vacuum frees, and what keeps vacuum from doing so.
/// See "Preventing Transaction ID Wraparound Failures" in Postgres' manual.
struct Wraparound {
  /// Postgres refuses new IDs 3 million before the wraparound (`SetTransactionIdLimit`, `SetMultiXactIdLimit`).
  static let lastAge = Int(Int32.max) - 3_000_000
  /// Postgres' default age for a forced vacuum. A blocker that is this old leaves three weeks at 1,000 transactions a
  /// second.
  private static let forcedVacuumAge = 200_000_000
  /// A younger transaction or slot is not the cause.
  private static let blockerAge = 100_000_000
  /// 2^32 members at 32 pages of 1,636 to a file. Postgres forces a vacuum when half are used.
  private static let memberSegmentLimit = 82_040

  static let refusal = ServerFinding(
    .closed,
    "Postgres refuses all writes because it has run out of transaction IDs; it resumes once vacuum has caught up, and "
      + "neither a restart nor a failover helps")

  var transactionAge: Int
  var multixactAge: Int
  var memberSegments: Int

  func findings(_ connection: Connection) throws -> [ServerFinding] {
    var found: [ServerFinding] = []
    if transactionAge >= Self.forcedVacuumAge {
      let blocker = try Self.transactionBlocker(connection)
      if try (blocker?.age ?? 0) >= Self.forcedVacuumAge
        || transactionAge >= Self.overdueAge("autovacuum_freeze_max_age", connection)
      {
        let cause = try blocker?.text ?? Self.oldestTable(by: ("age", "frozenxid"), connection)
        found.append(Self.finding("transaction IDs", transactionAge, of: Self.lastAge, cause))
      }
    }
    let lacksIDs =
      try multixactAge >= Self.forcedVacuumAge
      && multixactAge >= Self.overdueAge("autovacuum_multixact_freeze_max_age", connection)
    let lacksMembers = memberSegments >= Self.memberSegmentLimit * 6 / 10
    guard lacksIDs || lacksMembers else { return found }
    let cause =
      try Self.multixactBlocker(connection) ?? Self.oldestTable(by: ("mxid_age", "minmxid"), connection)
    if lacksIDs { found.append(Self.finding("multixact IDs", multixactAge, of: Self.lastAge, cause)) }
    if lacksMembers {
      found.append(Self.finding("multixact members", memberSegments, of: Self.memberSegmentLimit, cause))
    }
    return found
  }

  private static func finding(_ counter: String, _ used: Int, of limit: Int, _ cause: String) -> ServerFinding
  {
    let permille = min(1_000, used * 1_000 / limit)
    return ServerFinding(
      .wraparound,
      "\(permille / 10).\(permille % 10) % of its \(counter) are used, and at 100 % Postgres refuses writes to prevent "
        + "a wraparound; \(cause)")
  }

  /// The age by which the vacuum that a setting forces should have finished, at most that of Postgres' failsafe.
  private static func overdueAge(_ setting: String, _ connection: Connection) throws -> Int {
    min(max(500_000_000, (Int(try connection.setting(setting)) ?? 0) / 4 * 5), 1_600_000_000)
  }

  private static let preparedText = """
    format('the prepared transaction %1$L; in the database %2$I, run `ROLLBACK PREPARED %1$L` or `COMMIT PREPARED %1$L`', gid, database)
    """
  private static let sessionText = """
    format('the transaction of the role %I in the database %I; run `SELECT pg_terminate_backend(%s)`', usename, datname, pid)
    """

  /// A prepared transaction also holds back the snapshots of all sessions, so sessions come last among equals.
  private static func transactionBlocker(_ connection: Connection) throws -> (age: Int, text: String)? {
    let row = try connection.query(
      """
      SELECT * FROM (
        SELECT age(transaction), 1, \(preparedText) FROM pg_prepared_xacts
        UNION ALL SELECT age(backend_xid), 2, \(sessionText) FROM pg_stat_activity
          WHERE backend_type = 'client backend'
        UNION ALL SELECT age(backend_xmin), 4, CASE backend_type
            WHEN 'walsender' THEN format('a query on the standby %s (hot_standby_feedback); end it there', application_name)
            ELSE \(sessionText) END
          FROM pg_stat_activity WHERE backend_type IN ('client backend', 'walsender') AND pid <> pg_backend_pid()
        UNION ALL SELECT greatest(age(xmin), age(catalog_xmin)), 3, CASE WHEN slot_name ~ '\(ownSlotPattern)'
            THEN 'a query on the secondary (hot_standby_feedback); end it there, or bring the secondary back'
            ELSE format('the replication slot %1$s; run `SELECT pg_drop_replication_slot(%1$L)`', slot_name) END
          FROM pg_replication_slots
      ) AS blockers (age, rank, text) WHERE age >= \(blockerAge) ORDER BY age DESC, rank LIMIT 1
      """
    ).first
    return row.map { ($0[0].flatMap { Int($0) } ?? 0, "vacuum is blocked by " + longText($0[2])) }
  }

  /// Postgres does not show which transaction is a member of the oldest multixact. Slots hold none back.
  private static func multixactBlocker(_ connection: Connection) throws -> String? {
    try connection.query(
      """
      SELECT text FROM (
        SELECT prepared, \(preparedText) FROM pg_prepared_xacts
        UNION ALL SELECT xact_start, \(sessionText) FROM pg_stat_activity WHERE backend_type = 'client backend'
      ) AS blockers (began, text) WHERE began < now() - interval '1 minute' ORDER BY began LIMIT 1
      """
    ).first.map { "vacuum may be blocked by " + longText($0[0]) }
  }

  /// The cause when no transaction is old. Only the tables of the site's database are visible.
  private static func oldestTable(by counter: (age: String, column: String), _ connection: Connection) throws
    -> String
  {
    let own = "\(counter.age)(rel\(counter.column))"
    let all = "\(counter.age)(dat\(counter.column))"
    let row = try connection.query(
      """
      SELECT CASE
        WHEN oldest.age < \(all) / 2 AND NOT datallowconn THEN format(
          'autovacuum has not finished the database %I, which takes no connections; see the Postgres log', datname)
        WHEN oldest.age < \(all) / 2 THEN format('in the database %I, run `VACUUM (VERBOSE)`', datname)
        WHEN relpersistence = 't' THEN format(
          'vacuum is blocked by the temporary table %s; end the session that has it', name)
        ELSE format('vacuum has not finished the table %1$s; run `VACUUM (VERBOSE) %1$s`, which shows any error', name) END
      FROM pg_database, (
        SELECT oid::regclass::text, relpersistence, \(own) FROM pg_class WHERE relkind IN ('r', 'm', 't')
        ORDER BY 3 DESC, relkind LIMIT 1) AS oldest (name, relpersistence, age)
      WHERE datconnlimit <> -2 ORDER BY \(all) DESC, datallowconn DESC LIMIT 1
      """
    ).first
    return longText(row?[0])
  }

  /// A sentence has a prepared transaction's name of up to 200 bytes three times.
  private static func longText(_ text: String?) -> String { printable(text ?? "", limit: 1_000) }
}
