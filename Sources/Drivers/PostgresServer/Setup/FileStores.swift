internal import Cluster

/// A specification's `fileStores` on a primary. Each store is a database, a role of the same name that owns it and cannot
/// log in, and a login whose sessions act as that owner. So the tables outlive the login.
///
/// A store that the specification does not name keeps its data, and has no login.
struct FileStores {
  private static let group = FileStore.loginGroup
  private static let hasPrefix = "starts_with(rolname, '\(FileStore.prefix)')"
  /// `DROP DATABASE` waits for a checkpoint.
  private static let longestStatement = Duration.seconds(600)

  /// Who has the database `$1`; no row if it does not exist.
  private static let holder = """
    SELECT pg_get_userbyid(datdba), datconnlimit = -2, EXISTS (
      SELECT FROM pg_db_role_setting
      WHERE (setdatabase, setrole) = (pg_database.oid, 0) AND '\(FileStoreSettings.mark)' = ANY (setconfig))
    FROM pg_database WHERE datname = $1
    """

  /// The statements that make existing roles a store's owner `$1` and its login `$2`. They lose all that they were before.
  private static let roleCorrections = """
    WITH wanted (granted, holder) AS (VALUES ($1::name, $2::name), ('\(group)', $2)),
      held (granted, holder, grantor) AS (
        SELECT pg_get_userbyid(roleid), pg_get_userbyid(member), pg_get_userbyid(grantor) FROM pg_auth_members),
      setting AS (
        SELECT setconfig, (SELECT datname FROM pg_database WHERE oid = setdatabase) FROM pg_db_role_setting
        WHERE pg_get_userbyid(setrole) = $2),
      own (setconfig) AS (SELECT ARRAY['role=' || $1])
    SELECT format('ALTER ROLE %I %s INHERIT NOSUPERUSER NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS '
        'CONNECTION LIMIT -1 VALID UNTIL ''infinity''', rolname, CASE rolname WHEN $2 THEN 'LOGIN' ELSE 'NOLOGIN' END)
      FROM pg_roles WHERE rolname IN ($1, $2, '\(group)') AND (
        rolcanlogin <> (rolname = $2) OR NOT rolinherit OR rolsuper OR rolcreatedb OR rolcreaterole OR rolreplication
        OR rolbypassrls OR rolconnlimit <> -1 OR rolvaliduntil < 'infinity')
    UNION ALL SELECT format('REVOKE %I FROM %I %s CASCADE', granted, holder,
        CASE WHEN current_setting('server_version_num')::int >= 160000 THEN format('GRANTED BY %I', grantor) END)
      FROM held WHERE (granted, holder) NOT IN (TABLE wanted) AND (
        granted IN ($1, $2) OR holder IN ($1, $2, '\(group)')
        OR granted = '\(group)' AND NOT starts_with(holder, '\(FileStore.prefix)'))
    UNION ALL SELECT format('GRANT %I TO %I', granted, holder) FROM wanted
      WHERE (granted, holder) NOT IN (SELECT granted, holder FROM held WHERE grantor = 'postgres')
    UNION ALL SELECT format('ALTER ROLE %I %s RESET ALL', $2, 'IN DATABASE ' || quote_ident(datname)) FROM setting
      WHERE datname IS NOT NULL OR setconfig <> (TABLE own)
    UNION ALL SELECT format('ALTER ROLE %I SET role = %L', $2, $1)
      WHERE NOT EXISTS (SELECT FROM setting WHERE datname IS NULL AND setconfig = (TABLE own))
    """

  /// The statements that open the database `$1` to its owner alone.
  private static let accessCorrections = """
    WITH store AS (SELECT * FROM pg_database WHERE datname = $1)
    SELECT format('ALTER DATABASE %1$I OWNER TO %1$I', datname) FROM store WHERE pg_get_userbyid(datdba) <> datname
    UNION ALL SELECT format('REVOKE ALL ON DATABASE %I FROM %s CASCADE', datname,
        CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
      FROM store, aclexplode(coalesce(datacl, acldefault('d', datdba)))
      WHERE grantee <> datdba AND pg_get_userbyid(grantee) <> datname GROUP BY datname, grantee
    UNION ALL SELECT format('GRANT ALL ON DATABASE %1$I TO %1$I', datname) FROM store
      WHERE NOT has_database_privilege(datname, oid, 'CONNECT')
    UNION ALL SELECT format('ALTER DATABASE %I ALLOW_CONNECTIONS true CONNECTION LIMIT -1 IS_TEMPLATE false', datname)
      FROM store WHERE NOT datallowconn OR datconnlimit <> -1 OR datistemplate
    """

  private let specification: DatabaseSpecification

  init(_ specification: DatabaseSpecification) { self.specification = specification }

  /// Returns the `snapshot` afterwards.
  ///
  /// - Parameter connection: to the database `postgres`.
  func apply(_ connection: Connection) throws -> [Connection.Row] {
    try connection.run(["SET lock_timeout = '1s'"])
    // A store that fails must not keep the others from working.
    var results = [Result { try Self.dropLogins(except: specification.liveStores.map(\.login), connection) }]
    results += specification.liveStores.map { store in Result { try provide(store, connection) } }
    results += (specification.fileStores ?? []).filter(\.isDeleted).map { store in
      Result { try drop(store, connection) }
    }
    for result in results { try result.get() }
    return try snapshot(connection)
  }

  /// A value that changes whenever `apply` has work again.
  func snapshot(_ connection: Connection) throws -> [Connection.Row] {
    guard specification.fileStores != nil else { return [] }
    return try connection.query(
      """
      SELECT rolname, xmin::text,
        ARRAY(SELECT (roleid, member)::text FROM pg_auth_members WHERE pg_authid.oid IN (roleid, member) ORDER BY 1),
        ARRAY(SELECT (setdatabase, setconfig)::text FROM pg_db_role_setting WHERE setrole = pg_authid.oid ORDER BY 1)
      FROM pg_authid WHERE \(Self.hasPrefix)
      UNION ALL SELECT datname, (datdba, datallowconn, datconnlimit, datistemplate)::text, datacl::text[],
        (SELECT setconfig FROM pg_db_role_setting WHERE (setdatabase, setrole) = (pg_database.oid, 0))
      FROM pg_database WHERE starts_with(datname, '\(FileStore.prefix)') ORDER BY 1, 2
      """)
  }

  /// Drops the logins of former generations, and of stores that are deleted or not named.
  static func dropLogins(except kept: [String], _ connection: Connection) throws {
    let logins = try connection.values(
      """
      SELECT DISTINCT rolname FROM pg_roles JOIN pg_auth_members ON member = pg_roles.oid
      WHERE pg_get_userbyid(roleid) = '\(group)' AND \(hasPrefix)
      """)
    for name in logins where !kept.contains(name) {
      let role = try connection.quoted(identifier: name)
      // `pg_stat_activity` has no name for the sessions of a dropped role, so they end first.
      try connection.run(["ALTER ROLE \(role) NOLOGIN PASSWORD NULL"])
      try connection.endSessions(of: name)
      try connection.dropRoleUnlessNeeded(name)
    }
  }

  private func provide(_ store: FileStore, _ connection: Connection) throws {
    let name = try connection.quoted(identifier: store.name)
    var database = try self.database(of: store, connection)
    if case .foreign(let owner) = database {
      throw PostgresError.invalid(
        field: "\(store.subject) needs the name of the database \(store.name), which",
        reason: "belongs to the role \(printable(owner)); rename or drop that database")
    }
    if database == .destroyed {
      _ = try connection.query("DROP DATABASE \(name)", within: Self.longestStatement)
      database = .absent
    }
    let present = try connection.values("SELECT rolname FROM pg_roles WHERE \(Self.hasPrefix)")
    let missing = [Self.group, store.name, store.login].filter { !present.contains($0) }
    try connection.run(missing.map { "CREATE ROLE \(try connection.quoted(identifier: $0))" })
    try connection.run(connection.values(Self.roleCorrections, [store.name, store.login]))
    if database == .absent {
      // PUBLIC may connect to a new database, so it stays closed until that is revoked.
      _ = try connection.query(
        "CREATE DATABASE \(name) OWNER \(name) TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C' CONNECTION LIMIT 0",
        within: Self.longestStatement)
    }
    try connection.run(
      connection.values(FileStoreSettings.corrections, [store.name])
        + connection.values(Self.accessCorrections, [store.name]))
    let password = RolePassword(role: store.login, text: store.password)
    let verifier = try password.storedVerifier(connection)
    guard !password.matches(verifier) else { return }
    try password.set(connection)
    // A session that has logged in with another password is not a mount's.
    if verifier != nil { try connection.endSessions(of: store.login) }
  }

  /// A restore to an earlier time stops at the commit that has dropped the login, and so never replays this.
  private func drop(_ store: FileStore, _ connection: Connection) throws {
    switch try database(of: store, connection) {
    case .absent, .foreign: break
    case .own, .destroyed:
      _ = try connection.query(
        "DROP DATABASE \(connection.quoted(identifier: store.name)) WITH (FORCE)",
        within: Self.longestStatement)
    }
    try connection.dropRoleUnlessNeeded(store.name)
  }

  /// The state of the database that has a store's name.
  private enum Database: Equatable {
    case absent, own
    /// An interrupted `DROP DATABASE` has left only its entry.
    case destroyed
    /// A role with `CREATEDB` has taken the name first.
    case foreign(owner: String)
  }

  private func database(of store: FileStore, _ connection: Connection) throws -> Database {
    guard let row = try connection.query(Self.holder, [store.name], within: .seconds(5)).first else {
      return .absent
    }
    if row[1] == "t" { return .destroyed }
    let isMarked = row[2] == "t"
    return isMarked || row[0] == store.name ? .own : .foreign(owner: row[0] ?? "")
  }
}

extension Connection {
  /// A role that owns something, or that a grant names, stays.
  func dropRoleUnlessNeeded(_ name: String) throws {
    do {
      try run(["DROP ROLE IF EXISTS \(try quoted(identifier: name))"])
    } catch PostgresError.queryFailed(code: "2BP01", _) {
      // The role cannot log in, so it does no harm.
    }
  }
}
