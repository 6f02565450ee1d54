internal import Cluster
internal import Glibc
internal import Logging
internal import Support

/// Carries out the steps on one database, one at a time. Steps are idempotent: each may have run before,
/// wholly or partly, in this process or a killed one, so it inspects the current state and does the rest.
actor Steps {
  let database: String
  let directory: DatabaseDirectory
  let configuration: PostgresServer.Configuration
  let logger: Logger
  /// The data is new, restored or exchanged, so a password that differs from the stack file's is no operator's.
  var hasUnknownPassword = false
  /// The running rewind. There is no usable data until it ends, so a newer step waits for it instead of
  /// cancelling it.
  var rewinding: Task<Void, any Error>?
  /// Desired parameters that this node's server does not take, and why.
  var rejected: (parameters: [Setting], reason: FailureText)?
  /// `ControlData.limits` of the data, as `identifiedData` last read them.
  var primaryLimits: [String: Int] = [:]
  nonisolated let settingsRecord = SettingsRecord()
  nonisolated let trial: ParameterTrial
  nonisolated let guardLink: GuardLink
  /// The epoch of a stop that is not on disk yet; 0 if there is none.
  private var unsavedEpoch: UInt64 = 0
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, logger: Logger) {
    self.database = database
    self.configuration = configuration
    self.logger = logger
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database)
    trial = ParameterTrial(database: database, configuration: configuration)
    guardLink = GuardLink(database: database, configuration: configuration, logger: logger)
    executor = QueueExecutor(label: "postgres.steps.\(database)")
  }

  /// Carries out one step. The caller ensures that no other is running.
  func perform(_ action: DatabaseAction) async throws {
    try check(action.specification)
    let seen = max(unsavedEpoch, try directory.epoch())
    guard DatabaseAction.mayTake(epoch: action.epoch, after: seen) else {
      throw PostgresError.staleEpoch(
        database: database, epoch: action.epoch, seen: seen, directory: directory.path)
    }
    if action.step == .stop || action.step == .retire { return try await stopBeforeWriting(action) }
    let fingerprint = action.specification.parameterFingerprint
    let step = action.step
    defer { if case .configure = step { settingsRecord.parameterFingerprint = fingerprint } }
    let owner = try Tools.owner(user: configuration.user)
    try prepareDirectory(owner: owner)
    try directory.admit(epoch: action.epoch, of: database)
    unsavedEpoch = 0
    try endOrphanedTrial()
    let tools = try await configuration.tools(for: action, in: directory)
    var action = action
    action.specification.parameters = try await usableParameters(for: action)
    // A full disk must not keep a step from going on, and `configure` tries again.
    try? restoreAccessRules(action, owner: owner)
    switch action.step {
    case .initialize: try await initialize(action, tools)
    case .startPrimary(let standby): try await startPrimary(action, synchronousStandby: standby, tools)
    case .clone(let upstream): try await clone(action, from: upstream, tools)
    case .follow(let upstream): try await follow(action, upstream, tools)
    case .admit(let standby): try await admit(action, standby: standby, tools)
    case .synchronize(let standby): try await synchronize(action, standby: standby, tools)
    case .configure(let upstream): try await configure(action, following: upstream, tools)
    case .promote: try await promote(action, tools)
    case .maintain(let step): try await maintain(step, action, tools)
    case .stop, .retire: preconditionFailure("handled above")
    }
  }

  /// A full or stalled disk must not keep a server from stopping, so nothing is written before it has.
  private func stopBeforeWriting(_ action: DatabaseAction) async throws {
    unsavedEpoch = action.epoch
    let hasServed = action.step == .retire && ServerProcess.running(in: directory.data)?.status == "ready"
    if action.step == .retire { await archiveLastCommits() }
    try await stop(isUrgent: action.isUrgent || action.step == .retire)
    if action.step == .retire { return try await retire(supersedingCopies: hasServed) }
    try endOrphanedTrial()
    try prepareDirectory(owner: Tools.owner(user: configuration.user))
    try directory.admit(epoch: action.epoch, of: database)
    unsavedEpoch = 0
    guard let request = action.request else { return }
    try directory.record(completedRequest: request)
    // The operator may have installed what was missing.
    if rejected != nil { await trial.reset() }
    rejected = nil
  }

  /// Sets the database's directory aside, as a `RemovedDirectory`.
  ///
  /// - Parameter supersedingCopies: whether the data has proven itself, so that the data of earlier copies may go.
  private func retire(supersedingCopies: Bool) async throws {
    await trial.reset()
    for part in Directory.names(in: directory.path) {
      try ServerProcess.kill(allIn: directory.path + "/" + part)
    }
    guard Directory.exists(directory.path) else { return }
    let parent = configuration.dataDirectory
    let prefix = RemovedDirectory.prefix(of: database)
    let name = prefix + timestamp()
    let target = parent + "/" + name
    try Directory.move(directory.path, to: target)
    settingsRecord.password = nil
    rejected = nil
    unsavedEpoch = 0
    settingsRecord.setup = nil
    logger.notice("database \(database): removed; its data is in \(target)")
    guard supersedingCopies else { return }
    for old in CopyMark.superseded(by: name, prefix: prefix, of: database, in: parent) {
      do {
        try old.delete()
      } catch {
        logger.notice("database \(database): the data of an earlier copy is not deleted: \(error)")
      }
    }
  }

  /// Only the end of this process ends a rewind early.
  func endRewind() { rewinding?.cancel() }

  // MARK: Shared helpers

  /// The state in the data directory. Throws when there is none or it belongs to another database.
  func identifiedData(_ action: DatabaseAction, _ tools: Tools) async throws -> ControlData {
    guard !directory.isEmpty else { throw PostgresError.noData(directory: directory.data) }
    let control = try await tools.controlData(of: directory.data)
    if let expected = action.systemIdentifier, expected != control.systemIdentifier {
      throw PostgresError.foreignData(
        directory: directory.data, expected: expected, found: control.systemIdentifier)
    }
    primaryLimits = control.limits
    return control
  }

  /// The server that runs on the data, once it has come up.
  func runningServer() async throws -> ServerProcess? {
    var server: ServerProcess?
    let isSettled = try await waitUntil(every: .milliseconds(10), within: configuration.startTimeout) {
      server = ServerProcess.running(in: directory.data)
      return server == nil || server?.status == "ready"
    }
    guard isSettled else { throw PostgresError.stillStarting(database: database, directory: directory.log) }
    return server
  }

  /// A connection to the running primary.
  func connectToPrimary() async throws -> (ServerProcess, Connection) {
    guard let server = try await runningServer() else { throw PostgresError.notRunning(database: database) }
    let connection = try Connection(to: server, within: .seconds(5))
    guard try !connection.isInRecovery() else {
      throw PostgresError.wrongRole(
        database: database, reason: "its server here is a standby, not the primary")
    }
    return (server, connection)
  }

  private func check(_ specification: DatabaseSpecification) throws {
    guard isValidName(specification.name) else {
      throw PostgresError.invalid(
        field: "the database name “\(specification.name)”",
        reason: "must be 1 to 63 letters, digits, “-”, “_” or “.”")
    }
    if let reason = specification.diagnostic {
      throw PostgresError.invalid(field: "database \(specification.name):", reason: FailureText(reason))
    }
    guard 1...65_535 ~= specification.port else {
      throw PostgresError.invalid(
        field: "the port of database \(specification.name)", reason: "must be between 1 and 65535")
    }
    let socket = directory.run + "/.s.PGSQL.\(specification.port)"
    guard socket.utf8.count <= 107 else {
      throw PostgresError.invalid(
        field: "the data directory \(configuration.dataDirectory)",
        reason: "is too long: the socket \(socket) may have 107 bytes; choose a shorter path")
    }
  }

  private func prepareDirectory(owner: Owner?) throws {
    reportChangedPermissions(owner: owner)
    try directory.make(owner: owner)
    guard let owner else { return }
    var parent = ""
    for part in directory.path.split(separator: "/") {
      parent += "/" + part
      var status = stat()
      guard stat(parent, &status) == 0 else {
        throw PostgresError.file(operation: "inspect", path: parent, code: errno)
      }
      let bit: mode_t =
        status.st_uid == owner.user ? S_IXUSR : status.st_gid == owner.group ? S_IXGRP : S_IXOTH
      guard status.st_mode & bit != 0 else {
        throw PostgresError.directoryClosed(directory: parent, user: configuration.user ?? "\(owner.user)")
      }
    }
  }
}

extension Tools {
  /// Reads a data directory's control file.
  func controlData(of directory: String) async throws -> ControlData {
    let output: String
    do {
      output = try await run("pg_controldata", ["-D", directory], in: "/")
    } catch PostgresError.toolFailed(_, .exited, let message) {
      throw PostgresError.unreadableData(directory: directory, reason: "\(quoting: message)")
    }
    guard !output.contains("WARNING: Calculated CRC checksum does not match"),
      let control = ControlData(output)
    else {
      throw PostgresError.unreadableData(directory: directory, reason: "its control file is damaged")
    }
    return control
  }
}

extension Connection {
  func isInRecovery() throws -> Bool { try query("SELECT pg_is_in_recovery()").first?.first == "t" }

  func isReplayPaused() throws -> Bool {
    try query("SELECT CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END") == [["t"]]
  }

  func setting(_ name: String) throws -> String {
    try query("SELECT current_setting($1)", [name]).first?.first.flatMap { $0 } ?? ""
  }
}
