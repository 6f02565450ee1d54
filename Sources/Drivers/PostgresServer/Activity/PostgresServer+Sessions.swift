// `tercet db activity`. No step waits for these calls, and they wait for no step.

extension PostgresServer {
  /// The result of a request to end a session, or to cancel its query.
  package enum Interruption: Hashable, Sendable {
    case done
    /// The interruption was refused, with the reason. The session was left alone.
    case refused(String)
    /// The session has the signal, and has not ended yet.
    case pending
  }

  /// The sessions of this node's server of a database.
  package func sessions(of database: String) async throws -> [ServerSession] {
    try await withConnection(to: database) {
      try ServerSession.all(on: $0, withQueries: true, waits: 1_000, within: .seconds(8))
    }
  }

  /// Ends a client's session, or cancels its query.
  package func interrupt(session id: String, of database: String, ending: Bool) async throws -> Interruption {
    let signal = ending ? "pg_terminate_backend(pid, 5000)" : "pg_cancel_backend(pid)"
    // One statement checks and signals, so the session cannot change much in between.
    let statement = """
      SELECT CASE WHEN \(ServerSession.isOwnExpression) THEN 'own'
        WHEN backend_type <> 'client backend' THEN 'background'
        WHEN wait_event = 'SyncRep' THEN 'committing'
        WHEN \(!ending) AND state LIKE 'idle%' THEN 'idle'
        WHEN \(signal) THEN 'done' ELSE 'pending' END
      FROM pg_stat_activity WHERE \(ServerSession.idExpression) = $1
      """
    let rows = try await withConnection(to: database) { try $0.query(statement, [id], within: .seconds(8)) }
    return switch rows.first?[0] {
    case "done": .done
    case "pending": .pending
    case "own": .refused("it is Tercet's own")
    case "background": .refused("it is a process of Postgres, and not a client's session")
    case "committing":
      .refused("its commit waits for the secondary, and would become visible without being replicated")
    case "idle": .refused("it runs no query; only ending it releases its locks")
    default: .refused("it has ended")
    }
  }

  private func withConnection<Value: Sendable>(
    to database: String, _ body: @escaping @Sendable (Connection) throws -> Value
  ) async throws -> Value {
    let data = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).data
    return try await Self.onOwnThread {
      guard let server = ServerProcess.running(in: data) else {
        throw PostgresError.notRunning(database: database)
      }
      return try body(Connection(to: server, within: .seconds(5)))
    }
  }
}
