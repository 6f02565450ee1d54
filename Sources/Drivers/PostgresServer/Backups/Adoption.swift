internal import Cluster

/// Turns the data of a scratch server into that of another database than the one that it came from.
struct Adoption {
  private let source: DatabaseSpecification
  private let script: String
  private let session: BackupSession
  private let server: ServerProcess

  init(_ work: BackupWork, _ scratch: ScratchServer, _ server: ServerProcess) {
    (source, script) = (work.specification, work.request.source?.script ?? "")
    (session, self.server) = (scratch.session, server)
  }

  /// Clients find a database under its name in the cluster. A copy's subscriptions would consume the changes that the
  /// live database needs, and dropping one would drop its slot at the publisher. Returns notes for the operator.
  func rename(to name: String) throws -> [String] {
    let connection = try session.connect(to: server)
    // `ALTER SUBSCRIPTION` would need a connection to each database.
    let subscriptions = try connection.query(
      "UPDATE pg_subscription SET subenabled = false, subslotname = NULL RETURNING subname",
      within: .seconds(30))
    let (old, new) = (try connection.quoted(identifier: source.name), try connection.quoted(identifier: name))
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
    let notes = try rename(to: target.name)
    try handOver(to: target)
    guard !script.isEmpty else { return notes }
    progress("running the SQL file")
    try runScript(as: target)
    return notes + ["the SQL file has run"]
  }

  /// They hold locks, and a server with a lower `max_prepared_transactions` would not start.
  private func rollBackPreparedTransactions() throws {
    let prepared = try session.connect(to: server).query(
      "SELECT database, quote_literal(gid) FROM pg_prepared_xacts", within: .seconds(30))
    for row in prepared {
      guard let database = row[0], let identifier = row[1] else { continue }
      try run("ROLLBACK PREPARED \(identifier)", session.connect(to: server, database: database))
    }
  }

  private func handOver(to target: DatabaseSpecification) throws {
    let connection = try session.connect(to: server, database: target.name)
    let row = try connection.query(
      """
      SELECT nullif(quote_ident(pg_get_userbyid(datdba)), 'postgres'), EXISTS (SELECT FROM pg_roles WHERE rolname = $1)
      FROM pg_database WHERE datname = current_database()
      """, [target.owner], within: .seconds(30)
    ).first
    let (former, owner) = (row?[0], try connection.quoted(identifier: target.owner))
    switch (former, row?[1] == "t") {
    case (let former?, true): try run("REASSIGN OWNED BY \(former) TO \(owner)", connection)
    case (let former?, false): try run("ALTER ROLE \(former) RENAME TO \(owner)", connection)
    case (nil, false): try run("CREATE ROLE \(owner)", connection)
    case (nil, true): break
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
          ("application_name", "tercetd"), ("client_encoding", "UTF8"), ("options", "-c statement_timeout=0"),
        ], within: .seconds(30))
      try run(script, connection)
      // A transaction that the script has left open would be rolled back without an error.
      try run("COMMIT", connection)
    } catch PostgresError.queryFailed(_, let message) {
      // The details quote rows, and every operator can read the result.
      let brief = message.split(separator: " DETAIL:  ", maxSplits: 1).first ?? ""
      throw BackupError("the SQL file failed, and \(target.name) keeps its data: \(brief)")
    }
    // The planner's statistics quote the former values, and the owner can read them.
    let connection = try session.connect(to: server, database: target.name)
    try run("DELETE FROM pg_statistic; DELETE FROM pg_statistic_ext_data", connection)
    try run("ANALYZE", connection)
  }

  private func run(_ text: String, _ connection: Connection) throws {
    _ = try connection.query(text, within: BackupJob.longestQuery)
  }
}
