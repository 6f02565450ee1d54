internal import Cluster
internal import Glibc
internal import Logging
internal import Support

extension Steps {
  /// Promotes the standby without losing any WAL that it received. Once it stops receiving, the old primary
  /// can no longer acknowledge commits. This, and not a clock, keeps two primaries from both acknowledging.
  func promote(_ action: DatabaseAction, _ tools: Tools) async throws {
    let checked = try await checkBeforePromotion(action, tools)
    requeueWAL(action.specification)
    let detached = ServerSettings.Role.standby(upstream: nil)
    if ServerProcess.running(in: directory.data) == nil {
      // The start needs the primary's limits from the control file.
      let control = try await identifiedData(action, tools)
      if !directory.isMarkedAsStandby {
        // Resume a promotion if the server stopped during it, or before it was committed.
        guard directory.promotingEpoch == action.epoch else {
          throw PostgresError.wrongRole(
            database: database,
            reason: "its data here is a former primary's, not a standby's: it cannot be promoted")
        }
        try directory.markAsStandby(primaryUntil: control.timeline, owner: tools.owner)
      }
      try await start(action, as: detached, tools)
    }
    try await promoteUnreachable(action, tools)
    guard let server = try await runningServer() else { throw PostgresError.notRunning(database: database) }
    // Each new connection costs the server a process, and all promotions of a node share its processors.
    let connection =
      if let checked, checked.server == server.identity {
        checked.connection
      } else {
        try Connection(to: server)
      }
    if try connection.isInRecovery() {
      try configure(directory.data, for: action, role: detached, owner: tools.owner)
      try await endReception(server, connection)
      try await awaitReplay(connection)
      reserveWAL(connection)
      try directory.record(promotionIn: action.epoch)
      try await leaveRecovery(connection)
    }
    try await settleAsPrimary(for: action, server: server, connection: connection, tools: tools)
  }

  /// Throws unless the data is this database's, and stops a server that cannot be promoted as it runs.
  ///
  /// A server that answers is asked in place of `pg_controldata`. Programs are started one at a time, so the promotions of
  /// a node's databases would wait for each other.
  ///
  /// - Returns: the connection over which a server has identified itself.
  private func checkBeforePromotion(_ action: DatabaseAction, _ tools: Tools) async throws -> (
    server: ServerProcess.Identity, connection: Connection
  )? {
    if let server = ServerProcess.running(in: directory.data), let connection = try? Connection(to: server) {
      // A standby that paused for its primary's higher limits would exit on promotion. Restart it with those
      // limits.
      if (try? connection.isReplayPaused()) ?? false {
        try await stop(isUrgent: true)
      } else if let found = try? connection.systemIdentifier(), found == action.systemIdentifier {
        return (server.identity, connection)
      }
    }
    _ = try await identifiedData(action, tools)
    return nil
  }

  /// A standby that started during a transaction with more than 64 subtransactions accepts no connections
  /// until that transaction ends (`ProcArrayApplyRecoveryInfo` in Postgres), which it never learns from a
  /// lost primary. It is promoted by a signal: Postgres stops receiving first, and then replays all received
  /// WAL.
  private func promoteUnreachable(_ action: DatabaseAction, _ tools: Tools) async throws {
    var unreachable: ServerProcess?
    let hasStarted = try await waitUntil(every: .milliseconds(10), within: .seconds(5)) {
      unreachable = ServerProcess.running(in: directory.data)
      return unreachable?.status != "starting" || !directory.isMarkedAsStandby
    }
    guard !hasStarted, let unreachable else { return }
    logger.notice("database \(database): it takes no connections as a standby; promoting it with pg_ctl")
    try configure(directory.data, for: action, role: .standby(upstream: nil), owner: tools.owner)
    reload(unreachable)
    try directory.record(promotionIn: action.epoch)
    try await tools.run("pg_ctl", ["promote", "--no-wait", "--pgdata", directory.data], in: directory.data)
  }

  /// Ends the WAL receiver for good: without an upstream in its configuration no restart connects again.
  private func endReception(_ server: ServerProcess, _ connection: Connection) async throws {
    reload(server)
    try await awaitSetting("primary_conninfo", "", of: server)
    var receiver: pid_t?
    _ = try await waitUntil(every: .milliseconds(5), within: .seconds(5)) {
      receiver = try connection.walReceiver()
      guard let pid = receiver else { return true }
      // The startup process would stop the receiver only after replaying everything; a signal is quicker.
      // SIGCONT makes a stopped receiver handle it.
      kill(pid, SIGTERM)
      kill(pid, SIGCONT)
      return false
    }
    if let receiver {
      throw PostgresError.timeout("the WAL receiver (pid \(receiver)) of database \(database) does not end")
    }
  }

  /// Waits until the received WAL is replayed, or replay stops advancing: reception may have ended inside a
  /// record, which is never replayed. The promotion itself replays any remainder.
  private func awaitReplay(_ connection: Connection) async throws {
    var last = try connection.receivedAndReplayed()
    var progressed = ContinuousClock.now
    logger.info("database \(database): received \(last.received), replayed \(last.replayed); promoting")
    guard last.replayed < last.received else { return }
    try await waitUntil(every: .milliseconds(5)) {
      let position = try connection.receivedAndReplayed()
      if position.replayed > last.replayed { progressed = .now }
      last = position
      return last.replayed >= last.received || .now - progressed >= .milliseconds(100)
    }
  }

  /// Retains WAL for the former primary, however late it returns. `admit` hands the slot over, and
  /// `max_slot_wal_keep_size` bounds it. A slot created on a standby begins at its last checkpoint. A rewind
  /// needs that WAL, and the new primary's first checkpoint would remove it.
  private func reserveWAL(_ connection: Connection) {
    do {
      _ = try connection.query(
        """
        SELECT pg_create_physical_replication_slot('tercet_former', true)
        WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = 'tercet_former')
        """)
    } catch {
      logger.notice("database \(database): no WAL is kept for the former primary: \(error)")
    }
  }

  private func leaveRecovery(_ connection: Connection) async throws {
    _ = try connection.query("SELECT pg_promote(false)")
    let isPromoted = try await waitUntil(every: .milliseconds(5), within: .seconds(60)) {
      guard try connection.isInRecovery() else { return true }
      try endBlockingReaders(connection)
      return false
    }
    guard isPromoted else {
      throw PostgresError.timeout(
        "database \(database): still in recovery 60 s after its promotion; see \(directory.log)")
    }
  }

  nonisolated func endBlockingReaders(_ connection: Connection) throws {
    let count = try connection.endBlockingReaders()
    if count > 0 { logger.notice("database \(database): ended \(count) sessions that delayed the promotion") }
  }

  private func settleAsPrimary(
    for action: DatabaseAction, server: ServerProcess, connection: Connection, tools: Tools
  ) async throws {
    try configure(directory.data, for: action, role: .primary(synchronousStandby: nil), owner: tools.owner)
    reload(server)
    // A standby has no such names, unless someone else has set them.
    if try !connection.setting("synchronous_standby_names").isEmpty {
      try await awaitSetting("synchronous_standby_names", "", of: server)
    }
    requestCheckpoint(of: server)
  }

  /// Until the first checkpoint on the new timeline, the control file still shows the old one, which misleads
  /// comparisons of the two servers. The checkpoint may take long, so it runs in the background.
  private func requestCheckpoint(of server: ServerProcess) {
    QueueExecutor.detach(label: "postgres.checkpoint.\(database)") { [logger, database] in
      do {
        _ = try Connection(to: server).query("CHECKPOINT", within: .seconds(600))
      } catch {
        logger.notice("database \(database): no checkpoint after the promotion yet: \(error)")
      }
    }
  }
}

extension Connection {
  fileprivate func systemIdentifier() throws -> UInt64? {
    try query("SELECT system_identifier FROM pg_control_system()").first?[0].flatMap { UInt64($0) }
  }

  fileprivate func walReceiver() throws -> pid_t? {
    // pg_stat_wal_receiver does not show one that is still connecting.
    try query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walreceiver'").first?.first
      .flatMap { $0 }.flatMap { pid_t($0) }
  }

  func receivedAndReplayed() throws -> (received: LSN, replayed: LSN) {
    let row = try query(
      """
      SELECT coalesce(pg_last_wal_receive_lsn(), '0/0'),
        coalesce(pg_last_wal_replay_lsn(), '0/0')
      """
    ).first
    let positions = (row ?? []).map { $0.flatMap { LSN($0) } ?? LSN(0) }
    guard positions.count == 2 else { throw PostgresError.connectionFailed("an answer without positions") }
    return (positions[0], positions[1])
  }
}
