internal import Cluster

/// Turns the data of a scratch server into that of another database than the one that it came from.
struct Adoption {
  let source: DatabaseSpecification
  let script: String
  private let token: String
  /// The names of the stores that a copy keeps.
  private let desiredStores: [String]
  private let scratch: ScratchServer
  let server: ServerProcess

  var session: BackupSession { scratch.session }

  init(_ work: BackupWork, _ scratch: ScratchServer, _ server: ServerProcess) {
    source = work.specification
    script = work.request.source?.script ?? ""
    token = work.token
    desiredStores = work.restoredStores.map(\.name)
    self.scratch = scratch
    self.server = server
  }

  /// Clients find a database under its name in the cluster. A copy's subscriptions would consume the changes that the
  /// live database needs, and dropping one would drop its slot at the publisher. Returns notes for the operator.
  func rename(to name: String) throws -> [String] {
    let connection = try session.connect(to: server)
    // `ALTER SUBSCRIPTION` would need a connection to each database.
    let subscriptions = try connection.query(
      "UPDATE pg_subscription SET subenabled = false, subslotname = NULL RETURNING subname",
      within: .seconds(30))
    let old = try connection.quoted(identifier: source.name)
    let new = try connection.quoted(identifier: name)
    let owner = try connection.quoted(identifier: source.owner)
    // The manager needs the database `postgres`.
    if name != source.name {
      try run(
        source.name == "postgres"
          ? "CREATE DATABASE \(new) TEMPLATE \(old) OWNER \(owner)"
          : "ALTER DATABASE \(old) RENAME TO \(new)",
        connection)
    }
    return subscriptions.isEmpty ? [] : ["its subscriptions are disabled"]
  }

  /// Gives the data the name, owner and password of a deployed database, and runs the copy's SQL. Returns notes for the
  /// operator.
  func prepare(for target: DatabaseSpecification, progress: (String) -> Void) throws -> [String] {
    progress("adapting the data to \(target.name)")
    try rollBackPreparedTransactions()
    let stores = try presentStores(session.connect(to: server))
    let keptStores = stores.filter(desiredStores.contains)
    let others = try dropDatabases(except: [source.name] + keptStores).filter { !stores.contains($0) }
    var notes = others.isEmpty ? [] : ["the server's other databases are left out"]
    notes += try release(stores: stores, keeping: keptStores, for: target)
    notes += try rename(to: target.name)
    notes += try compareLocale(with: target)
    notes += try dropUserMappings(of: target.name)
    try handOver(to: target)
    try CopyMark(database: target.name, token: token).write(in: scratch.data, owner: scratch.owner)
    guard !script.isEmpty else { return notes }
    progress("running the SQL file")
    try closing(stores: keptStores) { try runScript(as: target) }
    progress("erasing the former values")
    try eraseFormerValues(in: target.name)
    return notes + ["the SQL file has run"]
  }

  /// Indexes depend on the locale, so the data keeps its own.
  private func compareLocale(with target: DatabaseSpecification) throws -> [String] {
    let found = try session.connect(to: server, database: target.name).locale()
    guard let declared = target.locale else {
      return found == .codePoints ? [] : ["it keeps the locale \(found)"]
    }
    guard DatabaseLocale(declared) != found else { return [] }
    throw BackupError(
      "the source has the locale \(found), and \(target.name) has \(declared); use `tercet db dump` and "
        + "`tercet db import`")
  }

  /// Prepared transactions hold locks, and a server with a lower `max_prepared_transactions` would not start.
  private func rollBackPreparedTransactions() throws {
    let prepared = try session.connect(to: server).query(
      "SELECT database, quote_literal(gid) FROM pg_prepared_xacts", within: .seconds(30))
    for row in prepared {
      guard let database = row[0], let identifier = row[1] else { continue }
      try run("ROLLBACK PREPARED \(identifier)", session.connect(to: server, database: database))
    }
  }

  /// The target's owner could read these databases, and the SQL file cannot reach them. Returns their names.
  private func dropDatabases(except kept: [String]) throws -> [String] {
    let connection = try session.connect(to: server)
    let others = try connection.query(
      """
      UPDATE pg_database SET datistemplate = false
      WHERE datname <> ALL (string_to_array($1, ' ') || '{postgres,template0,template1}') RETURNING datname
      """, [kept.joined(separator: " ")], within: .seconds(30)
    ).compactMap { $0[0] }
    // A database with a subscription cannot be dropped.
    _ = try connection.query(
      "DELETE FROM pg_subscription WHERE subdbid <> (SELECT oid FROM pg_database WHERE datname = $1)",
      [source.name],
      within: .seconds(30))
    for name in others { try run("DROP DATABASE \(try connection.quoted(identifier: name))", connection) }
    return others
  }

  /// User mappings hold passwords with which the copy would write to the systems that the source uses.
  private func dropUserMappings(of database: String) throws -> [String] {
    let connection = try session.connect(to: server, database: database)
    let mappings = try connection.query(
      """
      SELECT CASE umuser WHEN 0 THEN 'PUBLIC' ELSE quote_ident(usename) END, quote_ident(srvname) FROM pg_user_mappings
      """, within: .seconds(30))
    for row in mappings {
      guard let user = row[0], let foreign = row[1] else { continue }
      try run("DROP USER MAPPING FOR \(user) SERVER \(foreign)", connection)
    }
    return mappings.isEmpty ? [] : ["its user mappings for foreign servers are dropped"]
  }

  private func handOver(to target: DatabaseSpecification) throws {
    let connection = try session.connect(to: server, database: target.name)
    let owner = try connection.quoted(identifier: target.owner)
    func value(_ query: String, _ name: String) throws -> String? {
      try connection.query(query, [name], within: .seconds(30)).first?[0]
    }
    func identifier(ofRole name: String) throws -> String? {
      try value("SELECT oid FROM pg_roles WHERE rolname = $1 AND rolname <> 'postgres'", name)
    }
    let holder = try value("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = $1", target.name)
    let former = try [holder, source.owner].compactMap(\.self).first { try identifier(ofRole: $0) != nil }
    if former != target.owner {
      // A deployer chooses the owner's name, and must not gain the rights of another role that has it.
      if let number = try identifier(ofRole: target.owner) {
        try run("ALTER ROLE \(owner) RENAME TO role_\(number)", connection)
      }
      let renaming = try former.map {
        "ALTER ROLE \(try connection.quoted(identifier: $0)) RENAME TO \(owner)"
      }
      try run(renaming ?? "CREATE ROLE \(owner)", connection)
    }
    let verifier =
      target.password.isEmpty
      ? "NULL"
      : try connection.quoted(
        literal: connection.scramVerifier(password: target.password, user: target.owner))
    // No password of the source opens the copy.
    try run(
      """
      UPDATE pg_authid SET rolpassword = NULL WHERE rolpassword IS NOT NULL;
      ALTER ROLE \(owner) LOGIN NOSUPERUSER NOREPLICATION VALID UNTIL 'infinity' PASSWORD \(verifier);
      ALTER DATABASE \(try connection.quoted(identifier: target.name)) OWNER TO \(owner)
      """, connection)
  }

  /// The script has a session of the owner's, in which `RESET ROLE` gains nothing.
  private func runScript(as target: DatabaseSpecification) throws {
    do {
      let connection = try Connection(
        [
          ("host", server.socketDirectory), ("port", server.port), ("user", target.owner),
          ("dbname", target.name),
          ("application_name", "tercetd"), ("client_encoding", "UTF8"),
          // A policy that hides rows from the owner would keep them from being anonymised. Now it is an error.
          ("options", "-c statement_timeout=0 -c row_security=off"),
        ], within: .seconds(30))
      try run(script, connection)
      // A transaction that the script has left open would be rolled back without an error.
      try run("COMMIT", connection)
    } catch PostgresError.queryFailed(let code, let message) {
      // The log keeps the result. The details quote rows, and so does the message of a data exception.
      var brief = message.split(separator: " DETAIL:  ", maxSplits: 1).first ?? ""
      if code.hasPrefix("22") { brief = brief.prefix { $0 != "\"" } + " (SQLSTATE \(code))" }
      throw BackupError("the SQL file failed, and \(target.name) keeps its data: \(quoting: brief)")
    }
  }

  func run(_ text: String, _ connection: Connection) throws {
    // The live servers share the disk.
    connection.whileWaiting = scratch.watchRoom
    _ = try connection.query(text, within: BackupJob.longestQuery)
  }
}
