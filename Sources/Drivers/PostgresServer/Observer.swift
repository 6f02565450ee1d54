internal import Cluster
internal import Glibc
internal import Guards
internal import Support
internal import Synchronization
internal import Timing

/// Observes one database of this node on its own thread, so that neither a frozen server nor a long step
/// blocks observation.
actor Observer {
  private let database: String
  private let directory: DatabaseDirectory
  private let configuration: PostgresServer.Configuration
  private nonisolated let executor: QueueExecutor
  /// The connection is reused between observations, because each new connection costs the server a process.
  private var connection: (server: ServerProcess.Identity, connection: Connection)?
  private let stored: StoredData
  /// Observations are numbered as they begin, and may end in another order.
  private var lastBegun: UInt64 = 0
  private var lastEnded: UInt64 = 0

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
  private var replay = ReplayWatch()
  private var idleWatch = IdleWatch()
  private var locks: LockWatch
  private var syncs = SyncWatch()
  private var crashes = CrashWatch()
  private nonisolated let wasIdle = Atomic(false)
  /// The server that has shown its fence to hold, since that was closed.
  private var provenFence: ServerProcess.Identity?
  private var fenceCheck = FenceCheck()
  private var fenceCount: UInt64 = 0
  private var cancelledCommits = CancelledCommits()
  private let settingsRecord: SettingsRecord
  private var audit = SettingsAudit()
  private var replacedFiles = ReplacedFileWatch()
  /// When the control file was last read for a running standby's limits.
  private var limitsReadAt: ContinuousClock.Instant?
  /// The server's upstream at the last observation.
  nonisolated let upstream = Mutex<DatabaseAction.Upstream?>(nil)
  /// These two records take thirty system calls to read, so routine observations reuse them for less than a
  /// second, and only while their files are unchanged.
  private var records: DirectoryRecords?
  private var installed: (versions: [Int], until: ContinuousClock.Instant) = ([], .now)
  private var installationFiles: FileStates?
  private nonisolated let bell = Bell()

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration, settingsRecord: SettingsRecord) {
    self.settingsRecord = settingsRecord
    self.database = database
    self.configuration = configuration
    locks = LockWatch(database: database)
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database)
    let executor = QueueExecutor(label: "postgres.observer.\(database)")
    self.executor = executor
    stored = StoredData(directory: directory, configuration: configuration, executor: executor)
  }

  /// Waits until a server has started or stopped since the last observation, `wake` is called, or the limit
  /// expires. A ready server's exit is signalled; otherwise this polls ten times a second. It blocks its own
  /// thread, because each sleep of a task would wake three threads. The actor is unavailable meanwhile, so
  /// callers must call `wake` first.
  ///
  /// - Returns: whether the limit has expired.
  func rest(atMost limit: Swift.Duration) async -> Bool {
    let end = ContinuousClock.now + limit
    if executor.isAwaited { await Task.yield() }
    while !bell.wait(atMost: min(ready?.end == nil ? .milliseconds(100) : limit, end - .now)) {
      if ContinuousClock.now >= end { return true }
      if sign() != signAtObservation { break }
    }
    if executor.isAwaited { await Task.yield() }
    return false
  }

  /// Whether the last observation has found the server idle, and nothing has happened since.
  nonisolated var isIdle: Bool { wasIdle.load(ordering: .relaxed) }

  /// Rests like `rest`, for an idle server. It also ends when one of the files that `IdleWatch` names has
  /// changed.
  func restWhileIdle(checkingEvery interval: Swift.Duration) async -> Bool {
    let end = ContinuousClock.now + IdleWatch.queryInterval
    if executor.isAwaited { await Task.yield() }
    var isDue = false
    while isIdle, !isDue, !bell.wait(atMost: interval), idleWatch.areFilesUnchanged {
      silence.noteIdle(until: .now)
      isDue = .now >= end
    }
    if executor.isAwaited { await Task.yield() }
    return isDue
  }

  var hasGuard: Bool { GuardProcess.running(in: directory.path) != nil }

  /// Ends the current or the next `rest`.
  nonisolated func wake() { bell.ring() }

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
      let end = ProcessEnd(of: server.pid) { [bell] in bell.ring() }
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
  ///
  /// - Parameter isRoutine: no step has run since the last observation.
  /// - Returns: nil if a later observation has ended first. This one would look like data that went back in time.
  func observe(isRoutine: Bool) async throws -> DatabaseObservation? {
    let hasNewPrograms = installationFiles?.areCurrent != true
    if hasNewPrograms { installationFiles = configuration.installationFiles }
    let readsAll = !isRoutine || hasNewPrograms || .now >= installed.until
    if readsAll {
      var versions = configuration.knownMajorVersions ?? []
      if versions.isEmpty { versions = await configuration.installations().keys.sorted() }
      installed = (versions, .now + .milliseconds(900))
    }
    let mayLowerLimits = await mayLowerLimits()
    if readsAll { records = nil }
    lastBegun += 1
    let number = lastBegun
    if directory.takeFenceMark() { fenceCount += 1 }
    var notes = Notes()
    let result: Result<DatabaseObservation, any Error>
    do {
      result = .success(
        try await currentState(installed: installed.versions, mayLowerLimits: mayLowerLimits, notes: &notes))
    } catch let error where !(error is CancellationError) {
      result = .failure(error)
    }
    guard number > lastEnded else { return nil }
    lastEnded = number
    wasIdle.store(notes.isIdle, ordering: .relaxed)
    upstream.withLock { [notes] in $0 = notes.upstream }
    var seen = try result.get()
    seen.fenceCount = fenceCount
    return seen
  }

  /// The findings of an observation that are for the probes and are not reported.
  private struct Notes {
    var isIdle = false
    var upstream: DatabaseAction.Upstream?
  }

  /// Asks the server before it first suspends.
  private func currentState(installed: [Int], mayLowerLimits: Bool, notes: inout Notes) async throws
    -> DatabaseObservation
  {
    let sign = sign()
    signAtObservation = sign
    try tidy()
    let epoch = try directory.epoch()
    func observation(
      _ data: DatabaseObservation.Data, _ server: DatabaseObservation.Server
    ) -> DatabaseObservation {
      var seen = DatabaseObservation(database: database, data: data, server: server, epoch: epoch)
      let records = currentRecords(under: sign.server)
      seen.completedRequest = records.completedRequest
      seen.maintenance = records.maintenance
      seen.maintenance.installed = installed
      if data != .absent {
        seen.warnings = warnings(records)
        seen.findings = settingsRecord.corrections
      }
      if let crash = crashes.incident { seen.incidents = [crash] }
      return seen
    }
    guard !directory.isEmpty else {
      connection = nil
      return observation(.absent, .stopped)
    }
    guard let server = sign.server else {
      connection = nil
      starved = nil
      crashes.noteAbsence(in: directory, stopped: settingsRecord.stoppedServer)
      locks = LockWatch(database: database)
      syncs = SyncWatch()
      let isFree = ServerProcess.all(in: directory.data).isEmpty
      if isFree { orphanedAt = nil }
      let isStopped = isFree || haveOutlivedServer()
      do {
        let (contents, isComplete) = try await stored.contents(writtenBy: isStopped ? .none : .running)
        return observation(.present(contents), isStopped && isComplete ? .stopped : .busy(.unknown))
      } catch PostgresError.unreadableData where directory.isEmpty {
        // A rewind has just moved it.
        return observation(.absent, .stopped)
      }
    }
    orphanedAt = nil
    // A step that ends during the query may not show in its answer.
    let parameterFingerprint = settingsRecord.parameterFingerprint
    if server.status == "ready", let (state, pendingRestart, overridden) = answer(of: server) {
      notes.upstream = state.upstream
      cancelledCommits.scan(logDirectory: directory.log)
      var seen = observation(.present(await stored.contents(of: state)), state.server)
      let isFenced = seen.primary != nil && isFenced(server)
      seen.primary?.isFenced = isFenced
      addReplay(to: &seen)
      addIncidents(to: &seen, state)
      seen.overrides = audit.overrides
      seen.pendingRestart = pendingRestart + replacedFiles.pendingRestart(of: server)
      seen.parameterFingerprint = parameterFingerprint
      seen.needsConfiguration = !overridden.isEmpty || seen.isReplayPaused || mayLowerLimits
      if !overridden.isEmpty {
        let names = printable(overridden.joined(separator: ", "))
        seen.findings.append(
          ServerFinding(
            .override,
            "\(names) was changed outside the stack file; Tercet undoes that unless the database is paused"))
      }
      let silence = silence.measure(state, at: .now)
      seen.primary?.standbySilence = silence.map { .milliseconds(Int($0 / .milliseconds(1))) }
      notes.isIdle = idleWatch.note(seen, of: state, in: directory, logFile: cancelledCommits.logFile)
      // Only then is the server's exit signalled.
      if ready?.end == nil { notes.isIdle = false }
      return seen
    }
    // A smart shutdown (`pg_ctl stop -m smart`) would wait for this connection too.
    connection = nil
    endClients(of: server)
    silence = StandbySilence()
    replay = ReplayWatch()
    idleWatch = IdleWatch()
    let writer: StoredData.Writer =
      server.status == "stopping" ? .stopping : server.status == "starting" ? .starting : .running
    let data = DatabaseObservation.Data.present(try await stored.contents(writtenBy: writer).0)
    guard writer == .starting, directory.isMarkedAsStandby else {
      return observation(data, .busy(writer == .stopping ? .stopping : .unknown))
    }
    // `follow` fails on it until it is cloned again.
    return observation(data, isStarved() ? .stopped : .busy(.recovering))
  }

  private func currentRecords(under server: ServerProcess?) -> DirectoryRecords {
    if let records, records.isCurrent(under: server) { return records }
    let read = DirectoryRecords(directory, server: server)
    records = read
    return read
  }

  /// The file alone does not show it, because Postgres may not have loaded it.
  private func isFenced(_ server: ServerProcess) -> Bool {
    guard FenceFile.isClosed(in: directory.data) else {
      provenFence = nil
      fenceCheck = FenceCheck()
      return false
    }
    if provenFence != server.identity, fenceCheck.holds(on: server) == true { provenFence = server.identity }
    return provenFence == server.identity
  }

  private func addReplay(to seen: inout DatabaseObservation) {
    let delay = replay.delay(of: seen.follower, at: .now)
    seen.follower?.replayDelay = delay.map { .milliseconds(Int($0 / .milliseconds(1))) }
    guard replay.standsStill, let open = connection?.connection else { return }
    do {
      let isBlocked = try open.isReplayBlocked()
      seen.follower?.isBlockedByReaders = isBlocked
    } catch {
      connection = nil
    }
  }

  private func addIncidents(to seen: inout DatabaseObservation, _ state: ServerState) {
    syncs.note(state.standbySync, at: .now)
    if let open = connection?.connection {
      do {
        try locks.check(open, hasWaiters: state.hasLockWaiters)
        if let position = seen.primary?.position { try syncs.check(open, position: position) }
      } catch {
        connection = nil
      }
    }
    seen.incidents += [locks.incident].compactMap(\.self) + syncs.incidents
  }

  /// Whether a standby runs with limits that it has raised for its primary, which no longer has them.
  private func mayLowerLimits() async -> Bool {
    guard let raised = settingsRecord.current.written?.raisedLimits, !raised.isEmpty else { return false }
    // Each reading starts a program, and a busy standby changes the file all the time.
    guard limitsReadAt.map({ .now - $0 >= .seconds(10) }) ?? true else { return false }
    guard let limits = await stored.limits() else { return false }
    let mayLower = raised.contains { name, value in limits[name].map { $0 < value } ?? false }
    limitsReadAt = mayLower ? nil : .now
    return mayLower
  }

  private func warnings(_ records: DirectoryRecords) -> [String] {
    let shared =
      "Postgres uses the manager's private key; give it its own: `tercet db certificate \(configuration.node)`"
    let kept = records.keptCommits.map {
      "\($0) may hold commits that the database lacks. Save what you need from it, and delete it"
    }
    return [configuration.tls?.isShared == true ? shared : nil, cancelledCommits.warning].compactMap(\.self)
      + kept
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
      let rows: [Connection.Row]
      if let connection, connection.server == server.identity {
        present = connection.connection
        rows = try present.query(prepared: "server_state", within: .seconds(2))
      } else {
        present = try Connection(reading: server)
        connection = (server.identity, present)
        // Planning the query costs the server more than running it, so each connection does that once.
        rows = try present.query(
          "PREPARE server_state AS \(ServerState.query); EXECUTE server_state", within: .seconds(2))
        try crashes.check(server, present, in: directory)
      }
      let state = try ServerState(rows) { directory.hasPassedBarrier($0, of: server) }
      let found = try audit.check(
        server, present, loadTime: state.configurationLoadTime, in: directory, against: settingsRecord)
      return (state, found.pendingRestart, found.overridden)
    } catch {
      connection = nil
      return nil
    }
  }
}

extension ServerProcess {
  struct Identity: Hashable, Sendable {
    var pid: pid_t
    var started: String
  }

  var identity: Identity { Identity(pid: pid, started: started) }
}
