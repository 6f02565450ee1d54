internal import Cluster
internal import Dispatch
internal import Glibc
internal import Raft
internal import Synchronization

/// Observes one database of this node on its own thread, so that neither a frozen server nor a long step
/// blocks observation.
actor Observer {
  private let database: String
  private let directory: DatabaseDirectory
  private let configuration: PostgresServer.Configuration
  private nonisolated let executor: QueueExecutor
  /// Reused between observations, because each new connection costs the server a process.
  private var connection: (server: ServerProcess.Identity, connection: Connection)?
  /// The parsed control file, cached by the file's state.
  private var control: (state: FileState, shutdown: LSN?, data: ControlData)?

  private var tidiedAt: ContinuousClock.Instant?
  /// Since when the server's processes have been running without a postmaster.
  private var orphanedAt: ContinuousClock.Instant?
  /// Whether the starting standby lacks WAL that its primary has removed, and when that was last checked.
  private var starved: (isSo: Bool, at: ContinuousClock.Instant)?
  /// The server that is ending, and since when.
  private var stopping: (server: ServerProcess.Identity, since: ContinuousClock.Instant)?
  /// The value of `sign()` when the last observation began.
  private var signAtObservation: Sign?
  /// A ready server, cached by the state of its `postmaster.pid`. Its exit signals `bell`.
  private var ready: (file: FileState, server: ServerProcess, end: ProcessEnd?)?
  private var silence = StandbySilence()
  private var cancelledCommits = CancelledCommits()
  private let settingsRecord: SettingsRecord
  private var audit = SettingsAudit()
  /// When the control file was last read for a running standby's limits.
  private var limitsReadAt: ContinuousClock.Instant?
  /// The server's upstream at the last observation.
  nonisolated let upstream = Mutex<DatabaseAction.Upstream?>(nil)
  private nonisolated let bell = DispatchSemaphore(value: 0)

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, settingsRecord: SettingsRecord) {
    self.settingsRecord = settingsRecord
    self.database = database
    self.configuration = configuration
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database)
    executor = QueueExecutor(label: "postgres.observer.\(database)")
  }

  /// Waits until a server has started or stopped since the last observation, `wake` is called, or the limit
  /// expires. A ready server's exit is signalled; otherwise this polls ten times a second. It blocks its own
  /// thread, because each sleep of a task would wake three threads. The actor is unavailable meanwhile, so
  /// callers must call `wake` first.
  func rest(atMost limit: Swift.Duration) {
    let end = ContinuousClock.now + limit
    while ContinuousClock.now < end {
      let step = ready?.end == nil ? .milliseconds(100) : end - .now
      if bell.wait(timeout: .now() + .nanoseconds(Int(step / .nanoseconds(1)))) == .success {
        // One observation serves all pending wake-ups.
        while bell.wait(timeout: .now()) == .success {}
        return
      }
      if sign() != signAtObservation { return }
    }
  }

  /// Ends the current or the next `rest`.
  nonisolated func wake() { bell.signal() }

  /// A value that changes when a server starts or stops.
  private func sign() -> Sign {
    Sign(
      server: runningServer(), isMarkedAsStandby: directory.isMarkedAsStandby,
      isPresent: Directory.exists(directory.data))
  }

  private func runningServer() -> ServerProcess? {
    let file = FileState(directory.data + "/postmaster.pid")
    if let ready, ready.file == file, ready.server.works(in: directory.data) { return ready.server }
    let server = ServerProcess.running(in: directory.data)
    ready = nil
    if let file, let server, server.status == "ready" {
      let end = ProcessEnd(of: server.pid) { [bell] in bell.signal() }
      // The process may have exited already, and its ID been reused.
      if server.works(in: directory.data) { ready = (file, server, end) }
    }
    return server
  }

  private struct Sign: Hashable, Sendable {
    var server: ServerProcess?
    var isMarkedAsStandby: Bool
    var isPresent: Bool
  }

  /// The database's current state. Throws if it cannot be determined, as with a damaged data directory.
  func observe() async throws -> DatabaseObservation {
    let installed = await configuration.installations().keys.sorted()
    let mayLowerLimits = await mayLowerLimits()
    signAtObservation = sign()
    try tidy()
    let epoch = try directory.epoch()
    func observation(
      _ data: DatabaseObservation.Data, _ server: DatabaseObservation.Server
    ) -> DatabaseObservation {
      var seen = DatabaseObservation(database: database, data: data, server: server, epoch: epoch)
      seen.completedRequest = directory.completedRequest
      seen.maintenance = directory.maintenance
      seen.maintenance.installed = installed
      if data != .absent { (seen.warnings, seen.findings) = (warnings, settingsRecord.corrections) }
      return seen
    }
    var streamsFrom: DatabaseAction.Upstream?
    defer { upstream.withLock { [streamsFrom] in $0 = streamsFrom } }
    guard !directory.isEmpty else {
      connection = nil
      return observation(.absent, .stopped)
    }
    guard let server = ServerProcess.running(in: directory.data) else {
      connection = nil
      starved = nil
      let isFree = ServerProcess.all(in: directory.data).isEmpty
      if isFree { orphanedAt = nil }
      let server: DatabaseObservation.Server = isFree || haveOutlivedServer() ? .stopped : .busy
      var seen = observation(try await storedData(isStopped: isFree), server)
      seen.isUnpromoted =
        isFree && directory.isMarkedAsStandby && !directory.mayHoldTail(on: control?.data.timeline)
      return seen
    }
    orphanedAt = nil
    if server.status == "ready", let (state, pendingRestart, overridden) = answer(of: server) {
      let data = DatabaseObservation.Data.present(
        systemIdentifier: state.systemIdentifier, timeline: state.timeline,
        standby: directory.isMarkedAsStandby, shutdown: nil)
      streamsFrom = state.upstream
      cancelledCommits.scan(logDirectory: directory.log)
      var seen = observation(data, state.server)
      seen.isFenced = FenceFile.isClosed(in: directory.data)
      seen.hasLostSlot = state.hasLostSlot
      seen.pendingRestart = pendingRestart
      seen.isReplayPaused = state.isReplayPaused
      seen.needsConfiguration = !overridden.isEmpty || state.isReplayPaused || mayLowerLimits
      if !overridden.isEmpty {
        let names = printable(overridden.joined(separator: ", "))
        seen.findings.append(
          ServerFinding(
            .override,
            "\(names) was changed outside the stack file; Tercet undoes that unless the database is paused"))
      }
      seen.standbySilence = silence.measure(state, at: .now).map { .milliseconds(Int($0 / .milliseconds(1))) }
      return seen
    }
    // A smart shutdown (`pg_ctl stop -m smart`) would wait for this connection too.
    connection = nil
    endClients(of: server)
    silence = StandbySilence()
    // A server that is stopping has written its last record once its control file says "shut down".
    let isStopping = server.status == "stopping"
    var seen = observation(try await storedData(isStopped: isStopping), .busy)
    seen.isStopping = isStopping
    seen.isRecovering = server.status == "starting" && directory.isMarkedAsStandby
    // `follow` fails on it until it is cloned again.
    if seen.isRecovering, isStarved() { seen.server = .stopped }
    return seen
  }

  /// Whether a standby runs with limits that it has raised for its primary, which no longer has them.
  private func mayLowerLimits() async -> Bool {
    guard let raised = settingsRecord.current.written?.raisedLimits, !raised.isEmpty else { return false }
    // Each reading starts a program, and a busy standby changes the file all the time.
    guard limitsReadAt.map({ .now - $0 >= .seconds(10) }) ?? true else { return false }
    guard (try? await storedData(isStopped: false)) != nil, let limits = control?.data.limits else {
      return false
    }
    let mayLower = raised.contains { name, value in limits[name].map { $0 < value } ?? false }
    limitsReadAt = mayLower ? nil : .now
    return mayLower
  }

  private var warnings: [String] {
    let shared =
      "Postgres uses the manager's private key; give it its own: `tercet db certificate \(configuration.node)`"
    return [configuration.tls?.isShared == true ? shared : nil, cancelledCommits.warning].compactMap(\.self)
  }

  /// Whether processes have outlived their postmaster for longer than a shutdown takes. A CPU-bound query
  /// could go on for hours; the next start kills them.
  private func haveOutlivedServer() -> Bool {
    let since = orphanedAt ?? .now
    orphanedAt = since
    return .now - since > .seconds(2)
  }

  /// Whether the starting standby needs WAL that its primary has removed.
  private func isStarved() -> Bool {
    if let starved, .now - starved.at < .seconds(5) { return starved.isSo }
    let isSo = ServerLog.showsRemovedWAL(in: directory.log)
    starved = (isSo, .now)
    return isSo
  }

  /// Turns a smart shutdown into a fast one after two seconds. Pooled clients never disconnect, and on a
  /// former primary their commits would never finish.
  private func endClients(of server: ServerProcess) {
    guard server.status == "stopping" else { return }
    if stopping?.server != server.identity { stopping = (server.identity, .now) }
    if let stopping, .now - stopping.since > .seconds(2) { server.signal(SIGINT) }
  }

  private func tidy() throws {
    let now = ContinuousClock.now
    if let tidiedAt, now - tidiedAt < .seconds(600) { return }
    tidiedAt = now
    try directory.removeOldLogs()
  }

  func close() { connection = nil }

  /// Queries the server's state; nil if it refuses or does not answer in time.
  private func answer(of server: ServerProcess) -> (
    ServerState, pendingRestart: [String], overridden: [String]
  )? {
    do {
      let present: Connection
      // Planning the query costs the server more than running it, so each connection does that once.
      var statement = "EXECUTE server_state"
      if let connection, connection.server == server.identity {
        present = connection.connection
      } else {
        present = try Connection(reading: server)
        connection = (server.identity, present)
        statement = "PREPARE server_state AS \(ServerState.query); \(statement)"
      }
      let rows = try present.query(statement, within: .seconds(2))
      let state = try ServerState(rows) { directory.hasPassedBarrier($0, of: server) }
      let found = try audit.check(
        server, present, loadTime: state.configurationLoadTime, data: directory.data, against: settingsRecord)
      return (state, found.pendingRestart, found.overridden)
    } catch {
      connection = nil
      return nil
    }
  }

  /// The data's state from the control file, which is read again only after it has changed.
  private func storedData(isStopped: Bool) async throws -> DatabaseObservation.Data {
    let path = directory.data + "/global/pg_control"
    guard let state = FileState(path) else {
      throw PostgresError.unreadableData(
        directory: directory.data, reason: "it has no control file (global/pg_control)")
    }
    if control?.state != state {
      let tools = try await configuration.tools(for: directory.data)
      let data = try await tools.controlData(of: directory.data)
      let shutdown = data.isCleanlyShutDown ? try await tools.endOfShutdown(data, in: directory.data) : nil
      control = (state, shutdown, data)
    }
    guard let control else { throw PostgresError.noData(directory: directory.data) }
    return .present(
      systemIdentifier: control.data.systemIdentifier, timeline: control.data.timeline,
      standby: directory.isMarkedAsStandby, shutdown: isStopped ? control.shutdown : nil)
  }
}

/// Detects a change to a file without reading it.
struct FileState: Hashable, Sendable {
  var inode: UInt64
  var seconds: Int
  var nanoseconds: Int

  init?(_ path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    inode = UInt64(status.st_ino)
    seconds = status.st_mtim.tv_sec
    nanoseconds = status.st_mtim.tv_nsec
  }
}

extension ServerProcess {
  struct Identity: Hashable, Sendable {
    var pid: pid_t
    var started: String
  }

  var identity: Identity { Identity(pid: pid, started: started) }
}

extension Tools {
  /// The end of the shutdown checkpoint's record. A standby that has received so much has everything; nil when
  /// the record cannot be read.
  func endOfShutdown(_ control: ControlData, in directory: String) async throws -> LSN? {
    let output: String
    do {
      output = try await run(
        "pg_waldump",
        [
          "--path", directory + "/pg_wal", "--timeline", String(control.timeline), "--start",
          control.checkpoint.description, "--limit", "1",
        ], in: "/")
    } catch PostgresError.toolFailed {
      return nil
    }
    // rmgr: XLOG        len (rec/tot):    114/   114, tx: …, desc: CHECKPOINT_SHUTDOWN …
    guard output.contains("CHECKPOINT_SHUTDOWN"),
      let slash = output.range(ofFirst: "/", after: "len (rec/tot):"),
      let bytes = UInt64(output[slash...].drop { $0 == " " }.prefix { $0.isNumber })
    else { return nil }
    return endOfRecord(at: control.checkpoint, bytes: bytes, walSegmentBytes: control.walSegmentBytes)
  }
}

extension String {
  /// The index after the first occurrence of a character behind a marker.
  fileprivate func range(ofFirst character: Character, after marker: String) -> Index? {
    guard let start = firstRange(of: marker)?.upperBound, let found = self[start...].firstIndex(of: character)
    else { return nil }
    return index(after: found)
  }
}
