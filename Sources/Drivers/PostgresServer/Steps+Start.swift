internal import Cluster
internal import Glibc
internal import Logging
internal import Support

extension Steps {
  /// Creates an empty database. Everything, roles included, is built under another name first, so that a data
  /// directory is never half initialized.
  func initialize(_ action: DatabaseAction, _ tools: Tools) async throws {
    if directory.isEmpty, let seed = action.seed {
      try adoptRestoredData(seed, action, tools)
      // The data may be of another major version.
      return try await startPrimary(action, synchronousStandby: nil, configuration.tools(for: directory.data))
    } else if directory.isEmpty {
      guard action.systemIdentifier == nil else { throw PostgresError.noData(directory: directory.data) }
      try await makeData(action, tools)
    } else if let expected = action.systemIdentifier {
      let found = try await tools.controlData(of: directory.data).systemIdentifier
      guard found == expected else {
        throw PostgresError.foreignData(directory: directory.data, expected: expected, found: found)
      }
    } else if directory.initializedEpoch != action.epoch {
      throw PostgresError.dataInTheWay(directory: directory.data, reason: "it holds earlier data")
    }
    try await startPrimary(action, synchronousStandby: nil, tools)
  }

  /// Starts the server as the primary, or sets the synchronous name of one that runs.
  func startPrimary(_ action: DatabaseAction, synchronousStandby standby: String?, _ tools: Tools)
    async throws
  {
    try check(standbyName: standby)
    _ = try await identifiedData(action, tools)
    if try await runningServer() == nil {
      guard !directory.isMarkedAsStandby else {
        throw PostgresError.wrongRole(
          database: database,
          reason: "its data here is a standby's; it can be promoted, not started as the primary")
      }
      do {
        try await start(action, as: .primary(synchronousStandby: standby), tools)
      } catch {
        // The server may still be recovering, and only a guard lifts its fence.
        if ServerProcess.running(in: directory.data) != nil { await guardLink.start() }
        throw error
      }
    }
    await guardLink.start()
    // A server that has just started has informed its checkpointer, but only the barrier proves it.
    try await synchronize(action, standby: standby, tools)
  }

  /// Starts the server as a standby, or points a running standby to its upstream.
  func follow(_ action: DatabaseAction, _ upstream: DatabaseAction.Upstream, _ tools: Tools) async throws {
    try check(standbyName: upstream.standbyName)
    // A standby's password is replicated from the primary, and may change there.
    settingsRecord.password = nil
    hasUnknownPassword = false
    settingsRecord.setup = nil
    let control = try await identifiedData(action, tools)
    let role = ServerSettings.Role.standby(upstream: upstream)
    if let server = try await startedStandby() {
      try configure(directory.data, for: action, role: role, owner: tools.owner)
      reload(server)
      guard server.status == "ready" || !ServerLog.showsRemovedWAL(in: directory.log) else {
        throw PostgresError.cannotFollow(
          database: database, reason: "the primary no longer has the WAL that it needs")
      }
      return try examineRunning(server, control, action, upstream)
    }
    if !directory.isMarkedAsStandby {
      guard control.isCleanlyShutDown, let end = try await tools.endOfWAL(in: directory.data, control)?.lsn
      else {
        throw PostgresError.cannotFollow(
          database: database, reason: "its data here is a former primary's that was not shut down cleanly")
      }
      // The certificates are needed to connect, and a machine that was removed has none.
      try copyCertificates(owner: tools.owner)
      try await examineFormerPrimary(control, end: end, action, upstream)
      spoolWAL(cleanlyStopped: control, owner: tools.owner)
      try directory.markAsStandby(primaryUntil: control.timeline, owner: tools.owner)
    }
    try removeSlots()
    // A process that was killed after a copy may have left surplus kept directories.
    try directory.removeKept(butNewest: 1)
    do {
      try await start(action, as: role, tools)
    } catch PostgresError.startFailed(_, let log) where ServerLog.showsDamage(log) {
      throw PostgresError.cannotFollow(
        database: database, reason: "its server does not start on this data: \(quoting: log)")
    }
  }

  /// A primary that cannot be asked is no evidence against a running standby.
  private func examineRunning(
    _ server: ServerProcess, _ control: ControlData, _ action: DatabaseAction,
    _ upstream: DatabaseAction.Upstream
  ) throws {
    guard server.status == "ready", let own = try? Connection(to: server).receivedAndReplayed() else {
      return
    }
    do {
      try examine(control, end: own.replayed, needed: max(own.received, own.replayed), action, upstream)
    } catch PostgresError.cannotFollow(let name, let reason) {
      // The standby may have crossed onto the primary's timeline, or got its WAL, while the primary was
      // asked.
      guard let again = try? Connection(to: server).receivedAndReplayed(), again == own else { return }
      throw PostgresError.cannotFollow(database: name, reason: reason)
    } catch {
      logger.debug("database \(database): the primary cannot be asked for its history: \(error)")
    }
  }

  /// Retries briefly, because the new primary admits this node at about the same moment.
  private func examineFormerPrimary(
    _ control: ControlData, end: LSN, _ action: DatabaseAction, _ upstream: DatabaseAction.Upstream
  ) async throws {
    try await retry(every: .milliseconds(30), within: .seconds(1)) {
      try examine(control, end: end, needed: end, action, upstream)
    } while: {
      ($0 as? PostgresError)?.isTransient == true
    }
  }

  /// A standby has no followers. A former primary's slots would fill the disk, and with
  /// `hot_standby_feedback` block vacuum on the new primary.
  private func removeSlots() throws {
    let slots = directory.data + "/pg_replslot"
    for name in Directory.names(in: slots) where isOwnSlot(name) {
      try Directory.remove(slots + "/" + name)
    }
  }

  /// Starts the server on the data directory and waits until it is up.
  ///
  /// - Parameter overrides: settings for the command line, which win over the files.
  func start(_ tools: Tools, data: String? = nil, overrides: String = "", isFenced: Bool = false) async throws
  {
    let data = data ?? directory.data
    // The children of a killed postmaster may still be running.
    try ServerProcess.kill(allIn: data)
    try removeStaleLocks(data)
    try FenceFile.reset(in: data, isClosed: isFenced, owner: tools.owner)
    let mark = ServerLog.mark(in: directory.log)
    let first = directory.log + "/start.log"
    try DurableFile.write("", to: first, mode: 0o640, owner: tools.owner)
    do {
      try await tools.run(
        "pg_ctl",
        [
          "start", "--silent", "--wait", "--timeout", String(configuration.startTimeout.components.seconds),
          "--pgdata", data, "--log", first, "--options", overrides,
        ], in: data)
    } catch PostgresError.toolFailed(_, _, let message) {
      if ServerProcess.running(in: data) != nil {
        throw PostgresError.stillStarting(database: database, directory: directory.log)
      }
      await untilLogIsWritten(data)
      let log = ServerLog.diagnostics(since: mark, in: directory.log)
      throw PostgresError.startFailed(database: database, log: log.isEmpty ? message : log)
    }
  }

  /// Waits for the logging collector, which briefly outlives the server and may still write the reason.
  private func untilLogIsWritten(_ data: String) async {
    _ = try? await waitUntil(every: .milliseconds(10), within: .seconds(2)) {
      ServerProcess.all(in: data).isEmpty
    }
  }

  /// A standby that is up or recovering; nil when no server runs.
  func startedStandby() async throws -> ServerProcess? {
    guard let server = ServerProcess.running(in: directory.data) else { return nil }
    // A recovering server accepts no connections yet, so `standby.signal` identifies it.
    if server.status == "standby" || (server.status == "starting" && directory.isMarkedAsStandby) {
      return server
    }
    guard let server = try await runningServer() else { return nil }
    guard try Connection(to: server).isInRecovery() else {
      throw PostgresError.wrongRole(
        database: database,
        reason: "its server here runs as a primary; it must be stopped before it can follow")
    }
    return server
  }

  func check(standbyName name: String?) throws {
    guard let name else { return }
    let isPlain = name.utf8.allSatisfy { byte in
      UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte || UInt8(ascii: "A")...UInt8(ascii: "Z") ~= byte
        || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte || byte == UInt8(ascii: "_")
    }
    // Postgres cuts names at 63 bytes, and a cut name would count for another standby.
    guard isPlain, 1...63 ~= name.utf8.count else {
      throw PostgresError.invalid(
        field: "the standby name “\(name)”",
        reason: "must be 1 to 63 letters, digits or “_”; shorten the node's name")
    }
  }

  /// Call only when no server runs here. A stale lock file may name a reused pid or a zombie, and would keep
  /// Postgres from starting.
  func removeStaleLocks(_ data: String) throws {
    try DurableFile.remove(data + "/postmaster.pid")
    for name in Directory.names(in: directory.run) where name.hasPrefix(".s.PGSQL.") {
      try DurableFile.remove(directory.run + "/" + name)
    }
  }

  // MARK: A new database

  private func makeData(_ action: DatabaseAction, _ tools: Tools) async throws {
    let target = directory.initializing
    // An earlier attempt's data is discarded, and its password with it.
    settingsRecord.password = nil
    hasUnknownPassword = true
    try ServerProcess.kill(allIn: target)
    try Directory.remove(target)
    try Directory.make(target, mode: 0o700, owner: tools.owner)
    try await tools.run(
      "initdb",
      [
        "--pgdata", target, "--username", "postgres", "--encoding", "UTF8", "--locale", "C.UTF-8",
        "--data-checksums", "--auth-local", "peer", "--auth-host", "scram-sha-256", "--no-instructions",
      ], in: target)
    try LockLogging.enable(in: target, owner: tools.owner)
    try configure(target, for: action, role: .primary(synchronousStandby: nil), owner: tools.owner)
    // Only this process may connect before the database is complete.
    try await start(tools, data: target, overrides: "-c listen_addresses= -c archive_mode=off")
    guard let server = ServerProcess.running(in: target) else {
      throw PostgresError.notRunning(database: database)
    }
    do {
      let connection = try Connection(to: server, within: .seconds(5))
      try makeRoles(action.specification, connection)
      try makeDatabase(action.specification, connection)
      // The first client finds its extensions. After a failure, `configure` tries again and reports it.
      try? setUp(action.specification, on: server, connection)
    } catch {
      try? await shutDown(server, in: target)
      throw error
    }
    try await shutDown(server, in: target)
    try DurableFile.write(
      "\(action.epoch)\n", to: target + "/tercet.initialized", mode: 0o600, owner: tools.owner)
    if Directory.exists(directory.data) { try Directory.remove(directory.data) }
    try Directory.move(target, to: directory.data)
    logger.info("database \(database): initialized \(directory.data)")
  }

  private func makeRoles(_ specification: DatabaseSpecification, _ connection: Connection) throws {
    let owner = try connection.quoted(identifier: specification.owner)
    _ = try connection.query("CREATE ROLE \(replicationRole) LOGIN REPLICATION")
    _ = try connection.query("CREATE ROLE \(owner) LOGIN")
    try setPassword(specification, connection)
  }
}
