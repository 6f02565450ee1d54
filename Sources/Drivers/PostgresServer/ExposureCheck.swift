/// Asks a primary whether its commits are set to wait for a standby that is not connected. It has one connection and
/// one question under way at most, however slow the server is.
package struct ExposureCheck {
  private enum Stage { case connecting, prepared }

  /// For the connection, and again for the answer.
  private static let patience = Duration.milliseconds(300)
  /// Planning the question costs the server more than answering it, so each connection does that once.
  private static let preparation = """
    PREPARE is_exposed AS SELECT names <> '' AND NOT EXISTS (
      SELECT FROM pg_stat_replication WHERE '"' || application_name || '"' = names AND state <> 'startup')
    FROM current_setting('synchronous_standby_names') AS names
    """

  private var connection: Connection?
  private var stage = Stage.connecting

  package init() {}

  /// Nil if the server does not answer in time. A late answer is discarded, because it may be out of date.
  package mutating func isExposed(_ server: ServerProcess) -> Bool? {
    do {
      return try connect(to: server).query(prepared: "is_exposed", within: Self.patience).first?.first == "t"
    } catch PostgresError.timeout {
      return nil
    } catch {
      self = Self()
      return nil
    }
  }

  /// Returns a connection that is ready for the question.
  private mutating func connect(to server: ServerProcess) throws -> Connection {
    let deadline = ContinuousClock.now + Self.patience
    let present =
      try connection ?? Connection(opening: server, database: "postgres", options: SessionOptions.writing)
    connection = present
    switch stage {
    case .connecting:
      try present.finishConnecting(within: deadline - .now)
      stage = .prepared
      _ = try present.query(Self.preparation, within: deadline - .now)
    case .prepared:
      try present.discardLateResult(within: deadline - .now)
    }
    return present
  }
}
