internal import Cluster

extension Steps {
  /// Applies a specification to a running server without changing its replication role.
  func configure(
    _ action: DatabaseAction, following upstream: DatabaseAction.Upstream?, _ tools: Tools
  ) async throws {
    if let upstream {
      try await configureStandby(action, upstream, tools)
    } else {
      try await configurePrimary(action, tools)
    }
    if let rejected { throw PostgresError.parametersKept(reason: rejected.reason) }
  }

  private func configurePrimary(_ action: DatabaseAction, _ tools: Tools) async throws {
    let (server, connection) = try await connectToPrimary()
    // Any other name is an override, which must not become the manager's own.
    let standby = standbyName(in: try connection.setting("synchronous_standby_names"))
    let role = ServerSettings.Role.primary(
      synchronousStandby: standby?.hasPrefix("tercet_") == true ? standby : nil)
    let hasChanged = try configure(directory.data, for: action, role: role, owner: tools.owner)
    if try hasChanged || !hasLoadedConfiguration(connection) { reload(server) }
    try setPassword(action.specification, connection)
    let setup = Result { try setUp(action.specification, on: server, connection) }
    // The observer reports parameters that wait for a restart.
    try checkParameters(connection)
    // The caller reports rejected parameters, and the observation has a failed setup.
    if rejected == nil { try setup.get() }
  }

  /// A standby is restarted for a parameter that needs it, and for limits that its primary has raised or lowered.
  private func configureStandby(
    _ action: DatabaseAction, _ upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws {
    try check(standbyName: upstream.standbyName)
    settingsRecord.password = nil
    hasUnknownPassword = false
    guard let server = try await startedStandby() else {
      throw PostgresError.notRunning(database: database)
    }
    // Postgres records a primary's higher limits in the control file before it pauses for them.
    let wasPaused = try Connection(to: server).isReplayPaused()
    _ = try await identifiedData(action, tools)
    try configure(directory.data, for: action, role: .standby(upstream: upstream), owner: tools.owner)
    reload(server)
    let connection = try Connection(reading: server)
    try checkParameters(connection)
    if try !EffectiveSettings(connection).pendingRestart(against: settingsRecord.current.written).isEmpty {
      try await stop()
      try await start(action, as: .standby(upstream: upstream), tools)
    } else if wasPaused {
      _ = try connection.query("SELECT pg_wal_replay_resume()")
      report(
        correction: "resumed the paused WAL replay; run `tercet db pause \(database)` before you pause it")
    }
  }

  /// Whether the server has read its files since they were written. A killed manager may have written them
  /// without a reload.
  private func hasLoadedConfiguration(_ connection: Connection) throws -> Bool {
    // File times have a resolution of one second.
    let rows = try connection.query(
      """
      SELECT date_trunc('second', pg_conf_load_time()) > max((pg_stat_file(name, true)).modification)
      FROM unnest(ARRAY['tercet.conf', '\(WrittenSettings.overridesFile)', 'pg_hba.conf', 'pg_ident.conf']) AS name
      """)
    return rows.first?.first == "t"
  }

  /// Throws `PostgresError.parameterRefused` for a parameter in the files with which no server would start.
  private func checkParameters(_ connection: Connection) throws {
    // Reading the file also sets `pending_restart` in this session.
    let unsettled = try connection.query(
      "SELECT name, setting FROM pg_file_settings WHERE error IS NOT NULL ORDER BY name")
    let waiting = try connection.query("SELECT name FROM pg_settings WHERE pending_restart ORDER BY name")
      .compactMap { $0[0] }
    for row in unsettled {
      guard let name = row[0] else { continue }
      guard waiting.contains(where: { $0.lowercased() == name.lowercased() }) else {
        throw PostgresError.parameterRefused(
          name: name,
          reason: "Postgres does not take “\(row[1] ?? "")”; without a correction no server starts again")
      }
    }
  }

  /// Sets each password once per process, unless the server has it already.
  func setPassword(_ specification: DatabaseSpecification, _ connection: Connection) throws {
    let password = RolePassword(specification)
    let earlier = settingsRecord.password
    guard earlier != password else { return }
    if try !password.matches(password.storedVerifier(connection)) {
      let isOperators = earlier == nil && !hasUnknownPassword
      // The change may take effect even if its response is lost.
      settingsRecord.password = nil
      hasUnknownPassword = !isOperators
      try password.set(connection)
      if isOperators {
        report(
          correction:
            "gave the owner \(password.role) the stack file's password in place of one "
            + "that was set with SQL or deployed earlier"
        )
      }
    }
    settingsRecord.password = password
    hasUnknownPassword = false
  }
}
