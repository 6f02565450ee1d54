internal import Cluster

/// One process of a server, from `pg_stat_activity`.
package struct ServerSession: Hashable, Sendable {
  package enum Kind: Sendable {
    case client
    /// A session of the manager, its guard, its backups or a standby.
    case own
    /// A session of a node's mount of a shared volume.
    case mount
    /// A process of Postgres itself, such as autovacuum.
    case background
  }

  /// Stands in `blockedBy` for a prepared transaction, which has no session.
  package static let preparedTransaction = "prepared"
  package static let longestQueryBytes = 4_096

  /// The pid and the last digits of the start time, such as `4711-0c93fa`. So a reused pid gives another ID.
  package var id: String
  package var pid: Int
  package var kind: Kind
  /// Postgres' `backend_type`.
  package var type: String
  package var user: String?
  package var isSuperuser = false
  package var database: String?
  package var application: String?
  package var address: String?
  package var state: String?
  /// Such as `Lock:relation`.
  package var waitEvent: String?
  package var transactionMilliseconds: Int64?
  package var stateMilliseconds: Int64?
  package var lockWaitMilliseconds: Int64?
  /// The sessions that hold the lock for which it waits, or that wait ahead of it.
  package var blockedBy: [String] = []
  package var query: String?

  package init(id: String, pid: Int, kind: Kind, type: String) {
    self.id = id
    self.pid = pid
    self.kind = kind
    self.type = type
  }

  /// Whether the session works for an application, directly or through a shared volume.
  var isClient: Bool { kind == .client || kind == .mount }

  /// Whether the session's commit waits for the secondary.
  var awaitsSecondary: Bool { waitEvent == "IPC:SyncRep" }
}

extension ServerSession {
  /// `id`, for a row of `pg_stat_activity`.
  static let idExpression =
    "pid || '-' || lpad(to_hex((extract(epoch FROM backend_start) * 1000000)::bigint % 16777216), 6, '0')"

  /// Any client can choose its application name, but `AccessRules` admits these two roles only with a node's certificate
  /// or through the server's socket. There the name tells the manager from an administrator.
  static let isOwnExpression = """
    (usename = '\(replicationRole)'
      OR usename = 'postgres' AND (application_name = 'tercetd' OR application_name LIKE 'pgBackRest%'))
    """

  /// Each call of `pg_blocking_pids` stops all locking for a moment, so `$1` limits them to the longest waits.
  private static let listing = """
    WITH waiting AS (SELECT pid, min(waitstart) AS since FROM pg_locks WHERE NOT granted GROUP BY pid),
      longest AS (
        SELECT pid FROM waiting JOIN pg_stat_activity USING (pid) ORDER BY wait_event = 'advisory', since LIMIT $1::int)
    SELECT \(idExpression), pid, \(isOwnExpression), backend_type, usename,
      (SELECT rolsuper FROM pg_roles WHERE oid = usesysid), datname, nullif(application_name, ''), host(client_addr),
      state, wait_event_type || ':' || wait_event, \(age("xact_start")), \(age("state_change")), \(age("since")),
      CASE WHEN pid IN (TABLE longest) THEN array_to_string(pg_blocking_pids(pid), ' ') END,
      CASE WHEN $2::boolean THEN nullif(query, '') END
    FROM pg_stat_activity LEFT JOIN waiting USING (pid)
    WHERE pid <> pg_backend_pid() AND backend_start IS NOT NULL ORDER BY backend_start, pid
    """

  private static func age(_ column: String) -> String {
    "(extract(epoch FROM now() - \(column)) * 1000)::bigint"
  }

  /// All other sessions of the connection's server, the oldest first.
  ///
  /// - Parameter waits: for how many of the waiting sessions the blockers are looked up.
  static func all(on connection: Connection, withQueries: Bool, waits: Int, within limit: Duration) throws
    -> [ServerSession]
  {
    let rows = try connection.query(listing, ["\(waits)", "\(withQueries)"], within: limit)
    var ids = ["0": preparedTransaction]
    for row in rows { ids[row[1] ?? ""] = row[0] }
    return rows.map { ServerSession($0, ids: ids) }
  }

  /// The volume's key, or nil unless a store's login has the session.
  private var volumeKey: String? {
    guard let database, let user, user.hasPrefix(database + "_") else { return nil }
    return FileStore.key(inName: database)
  }

  /// - Parameter ids: by pid.
  private init(_ row: Connection.Row, ids: [String: String]) {
    func milliseconds(_ column: Int) -> Int64? { row[column].flatMap { Int64($0) }.map { max(0, $0) } }
    let kind: Kind = row[2] == "t" ? .own : row[3] == "client backend" ? .client : .background
    self.init(id: row[0] ?? "", pid: row[1].flatMap { Int($0) } ?? 0, kind: kind, type: row[3] ?? "")
    user = row[4]
    isSuperuser = row[5] == "t"
    database = row[6]
    application = row[7]
    address = row[8]
    state = row[9]
    waitEvent = row[10]
    transactionMilliseconds = milliseconds(11)
    stateMilliseconds = milliseconds(12)
    lockWaitMilliseconds = milliseconds(13)
    blockedBy = Set((row[14] ?? "").split(separator: " ").compactMap { ids[String($0)] }).sorted()
    if kind == .client, let key = volumeKey {
      self.kind = .mount
      application = "volume \(key)"
    }
    // One of the manager's statements holds a password's verifier, and a mount's are about the users' files.
    guard self.kind != .own, self.kind != .mount else { return }
    query = row[15].map { String(decoding: $0.utf8.prefix(Self.longestQueryBytes), as: UTF8.self) }
  }
}
