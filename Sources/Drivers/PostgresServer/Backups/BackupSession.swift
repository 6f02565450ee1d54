/// The sessions of pgBackRest, `pg_amcheck` and the backup code with one server.
struct BackupSession: Sendable {
  /// The server's data directory.
  let data: String

  var majorVersion: Int? { DurableFile.text(data + "/PG_VERSION").flatMap { Int($0.prefix { $0.isNumber }) } }

  private var options: String {
    var settings =
      SessionOptions.writing + [
        "datestyle=ISO", "timezone=UTC", "ignore_checksum_failure=off", "zero_damaged_pages=off",
        // Event triggers may refuse DDL.
        "session_replication_role=replica",
      ]
    if majorVersion ?? 0 >= 17 { settings += ["transaction_timeout=0", "event_triggers=off"] }
    return SessionOptions.text(settings)
  }

  /// For programs that connect through libpq.
  var environment: [String: String] { ["PGOPTIONS": options] }

  func connect(to server: ServerProcess, database: String = "postgres") throws -> Connection {
    try Connection(
      [
        ("host", server.socketDirectory), ("port", server.port), ("user", "postgres"), ("dbname", database),
        ("application_name", "tercetd"), ("options", options),
      ], within: .seconds(30))
  }

  /// The server, if it accepts connections.
  var readyServer: ServerProcess? {
    ServerProcess.running(in: data).flatMap { $0.status == "ready" ? $0 : nil }
  }

  /// Nil unless the server runs as the primary.
  func connectToPrimary() throws -> (server: ServerProcess, connection: Connection)? {
    guard let server = readyServer else { return nil }
    let connection = try connect(to: server)
    return try connection.isInRecovery() ? nil : (server, connection)
  }
}
