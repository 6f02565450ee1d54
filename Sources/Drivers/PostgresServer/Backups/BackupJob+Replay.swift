internal import Cluster
internal import Support

// The replay of a backup's WAL up to the run's target.

extension BackupJob {
  /// A replay that has succeeded.
  struct Replay {
    /// The promoted server.
    var server: ServerProcess
    /// Whether the replay had no target before the end of the WAL.
    var isToEnd = false
    var lastCommit: String?
    /// Why a replay to the end of the WAL lacks commits that the repository has had; nil if nothing shows that.
    var shortfall: FailureText?

    /// The advice for a replay that has ended too early.
    var remedy: String {
      "what comes before restores with `--to \(lastCommit.map { "'\($0)'" } ?? "backup")`"
    }
  }

  /// Restores the backup's files, and replays its WAL.
  func recover(
    _ backup: BackupCatalog.Backup, of catalog: BackupCatalog, in scratch: ScratchServer, _ tools: Tools
  ) async throws -> Replay {
    // `hasSourceServer` is as old as the run, and the files may take hours.
    let source = try await recordOfSource(after: backup)
    try await restoreFiles(of: backup, into: scratch)
    let replay = try await replayWAL(after: backup, of: catalog, in: scratch, source: source, tools)
    guard scratch.nextTransaction != nil, try isInsideDrop(scratch.session.connect(to: replay.server)) else {
      return replay
    }
    // A replay to a time goes on until the next commit, and `DROP DATABASE` destroys the database before it commits.
    try scratch.remove()
    try await restoreFiles(of: backup, into: scratch)
    return try await replayWAL(after: backup, toCommitAt: replay.lastCommit, in: scratch, tools)
  }

  /// - Parameter source: see `recordOfSource`.
  private func replayWAL(
    after backup: BackupCatalog.Backup, of catalog: BackupCatalog, in scratch: ScratchServer,
    source: IdleRecord?, _ tools: Tools
  ) async throws -> Replay {
    let target = RecoveryTarget(work.request)
    // The record is read before the WAL, so that the WAL that it refers to is there.
    let stored = try await pgBackRest.idleRecord(of: backup.stanza, archive: backup.archive)
    let idle =
      source ?? stored.flatMap { $0.milliseconds >= work.request.targetMilliseconds ?? .max ? $0 : nil }
    let copy = try await openSegment(after: backup, for: scratch)
    let fetcher = try fetcher(after: backup, for: scratch, endingWith: copy)
    defer { fetcher.stop() }
    func run(to target: RecoveryTarget, fetchingWith fetch: String) async throws -> Replay? {
      guard var result = try await replay(backup, in: scratch, to: target, fetchingWith: fetch, tools) else {
        return nil
      }
      if result.isToEnd, let copy {
        result.shortfall = try shortfall(of: result.server, in: scratch, before: stored, with: copy)
      }
      return result
    }
    var result = try await run(to: target, fetchingWith: fetcher.command)
    if result == nil, let position = await positionOfLaterTablespace(scratch, tools) {
      result = try await run(to: .before(position), fetchingWith: fetcher.command)
    }
    if let result { return result }
    let stanza = catalog[backup.stanza]
    let failure = await recoveryFailure(of: scratch, stanza, from: backup)
    guard scratch.hasMissedTarget else { throw failure }
    let lastCommit = scratch.lastCommit
    let mayEndEarly = work.mayEndEarly(
      in: backup.stanza, afterBackupEnded: backup.ended, among: catalog.histories)
    guard idle != nil || mayEndEarly else { throw failure }
    // Postgres has kept the segments that it has replayed. Any further ones could hold later commits.
    guard var whole = try await run(to: .endOfWAL, fetchingWith: "exit 1") else {
      throw await recoveryFailure(of: scratch, stanza, from: backup)
    }
    whole.lastCommit = whole.lastCommit ?? lastCommit
    if let idle, try hasReached(idle, whole.server, in: scratch) {
      whole.isToEnd = false
      return whole
    }
    if let shortfall = whole.shortfall {
      // A replay that stops at a gap never gets to the archive's last files.
      let gap = try gap(after: backup, of: stanza, on: scratch.session.connect(to: whole.server))
      let text = await missedTarget(
        ": \(gap ?? shortfall); \(whole.remedy)", in: scratch, after: backup, of: stanza)
      throw BackupError(text, .damaged)
    }
    guard mayEndEarly else { throw failure }
    try scratch.warn("its archive ends before the volume's backup began, so it may be older than the files")
    return whole
  }

  /// Replays nothing after the commit of this time, or after the backup if that is later.
  ///
  /// - Parameter time: nil if no commit follows the backup's start.
  private func replayWAL(
    after backup: BackupCatalog.Backup, toCommitAt time: String?, in scratch: ScratchServer, _ tools: Tools
  ) async throws -> Replay {
    let copy = try await openSegment(after: backup, for: scratch)
    let fetcher = try fetcher(after: backup, for: scratch, endingWith: copy)
    defer { fetcher.stop() }
    var target = RecoveryTarget.endOfBackup
    if let time {
      // Postgres stops after a commit only if that is named by its transaction.
      _ = try await replay(
        backup, in: scratch, to: .beforeCommit(time: time), fetchingWith: fetcher.command, tools)
      guard let id = scratch.nextTransaction else {
        throw await recoveryFailure(of: scratch, nil, from: backup)
      }
      if !scratch.hasStoppedTooEarly { target = .afterTransaction(id: id) }
    }
    guard let result = try await replay(backup, in: scratch, to: target, fetchingWith: fetcher.command, tools)
    else { throw await recoveryFailure(of: scratch, nil, from: backup) }
    // Concurrent commits may be in the WAL in another order than their times.
    guard result.lastCommit == time else { throw insideDrop(after: time) }
    return result
  }

  /// Starts the scratch server, and waits for its promotion. Nil if the server has ended.
  private func replay(
    _ backup: BackupCatalog.Backup, in scratch: ScratchServer, to target: RecoveryTarget,
    fetchingWith fetch: String, _ tools: Tools
  ) async throws -> Replay? {
    let limits = await recoveryLimits(of: scratch, tools)
    try await scratch.start(
      for: work, on: backup.timeline, limits: limits, to: target, fetchingWith: fetch, tools)
    guard let server = try await awaitRecovery(of: scratch) else { return nil }
    let lastCommit = try scratch.session.connect(to: server).query(
      "SELECT pg_last_xact_replay_timestamp()", within: .seconds(30)
    ).first?[0]
    return Replay(server: server, isToEnd: target == .endOfWAL, lastCommit: lastCommit)
  }

  // MARK: The WAL's sources

  /// The source of a copy is not asked to archive, so its newest commits are only in its server's own WAL.
  private func readsSourceServer(after backup: BackupCatalog.Backup) -> Bool {
    work.hasSourceServer && backup.stanza == pgBackRest.settings.stanza
  }

  /// The repository's copy of the open segment; nil if the source's server has that WAL.
  private func openSegment(after backup: BackupCatalog.Backup, for scratch: ScratchServer) async throws
    -> OpenSegment.Copy?
  {
    guard !readsSourceServer(after: backup) else { return nil }
    let copy = try await OpenSegment.fetch(of: backup.stanza, for: scratch, with: pgBackRest)
    // A drill's test commit closes the segment, so the replay would not show the damage.
    if case .damaged(let damage) = copy, work.request.kind == .drill, work.request.point == nil,
      backup.stanza == pgBackRest.settings.stanza
    {
      throw BackupError(
        """
        \(damage); check the repository's storage. Delete the file unless the primary replaces it within a \
        minute, and run `tercet backup verify \(work.database)`
        """)
    }
    return copy
  }

  private func fetcher(
    after backup: BackupCatalog.Backup, for scratch: ScratchServer, endingWith copy: OpenSegment.Copy?
  ) throws -> WALFetcher {
    let tail: String? =
      switch copy {
      case nil: directory.data + "/pg_wal"
      case .intact(let unpacked): unpacked
      case .missing, .damaged: nil
      }
    return try WALFetcher(pgBackRest, after: backup, for: scratch, tail: tail)
  }

  /// The value of `Replay.shortfall`. The stored record shows how much WAL the repository has had.
  private func shortfall(
    of server: ServerProcess, in scratch: ScratchServer, before record: IdleRecord?,
    with copy: OpenSegment.Copy
  ) throws -> FailureText? {
    let damage: FailureText? = if case .damaged(let text) = copy { text } else { nil }
    // Without a record, a damaged copy may hold any commits.
    guard let record, let end = try endOfReplay(server, in: scratch) else { return damage }
    guard record.isMissed(byReplayTo: end.position, history: end.history) else { return nil }
    return damage ?? "the archive's last WAL segment or its \(OpenSegment.fileName) is missing or incomplete"
  }

  // MARK: Times after the last commit

  /// A record that covers the target time, from this node's server of a copy's source; nil if that gives none.
  private func recordOfSource(after backup: BackupCatalog.Backup) async throws -> IdleRecord? {
    guard let time = work.request.targetMilliseconds, readsSourceServer(after: backup),
      let server = live.readyServer, let connection = try? live.connect(to: server)
    else { return nil }
    let upstream = try? connectToUpstream(of: connection)
    var record: IdleRecord?
    // The time may be just now.
    let covers = try await waitUntil(
      every: .milliseconds(250), within: .milliseconds(IdleRecord.marginMilliseconds) + .seconds(2)
    ) {
      if record?.milliseconds ?? .min < time {
        record = try? upstream?.endOfPrimaryWAL() ?? live.endOfPrimaryWAL(connection)
      }
      guard let record, record.milliseconds >= time else { return false }
      // The copy reads this node's WAL.
      let received = try? connection.values("SELECT pg_last_wal_receive_lsn()").first.flatMap { LSN($0) }
      return upstream == nil || received ?? LSN(0) >= record.position
    }
    return covers ? record : nil
  }

  /// A connection to the upstream server, or nil unless the server is a standby that streams.
  private func connectToUpstream(of connection: Connection) throws -> Connection? {
    let hosts = try connection.values(
      "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'")
    guard let host = hosts.first else { return nil }
    let port = work.specification.port
    let upstream = DatabaseAction.Upstream(address: host, port: port, standbyName: "")
    let settings = ServerSettings(
      role: .standby(upstream: upstream), address: configuration.address, port: port, directory: directory,
      usesTLS: configuration.tls != nil, parameters: [])
    return try Connection(
      settings.probeConnection(to: upstream) + [("dbname", "postgres")], within: .seconds(5))
  }

  private func hasReached(_ record: IdleRecord, _ server: ServerProcess, in scratch: ScratchServer) throws
    -> Bool
  {
    guard let end = try endOfReplay(server, in: scratch) else { return false }
    return record.isReached(byReplayTo: end.position, on: end.timeline, history: end.history)
  }

  /// The end of the last replayed record, its timeline, and the history file of the timeline that the server has begun.
  private func endOfReplay(_ server: ServerProcess, in scratch: ScratchServer) throws
    -> (position: LSN, timeline: UInt64, history: String)?
  {
    // The last checkpoint is the one that has ended the recovery.
    let row = try scratch.session.connect(to: server).query(
      "SELECT pg_last_wal_replay_lsn(), prev_timeline_id, timeline_id FROM pg_control_checkpoint()",
      within: .seconds(30)
    ).first
    guard let end = row?[0].flatMap({ LSN($0) }), let replayed = row?[1].flatMap({ UInt64($0) }),
      let timeline = row?[2].flatMap({ UInt64($0) })
    else { return nil }
    return (end, replayed, WALFiles(in: scratch.data).history(of: timeline))
  }

  // MARK: One start of the scratch server

  /// Replaying prepared transactions needs the limits that were in force, wherever they were set. The control files
  /// of the backup and of the live server record them. A drill must do without the second, as a new machine would.
  private func recoveryLimits(of scratch: ScratchServer, _ tools: Tools) async -> [Setting] {
    var recorded: [ControlData] = []
    let version = DurableFile.text(scratch.data + "/PG_VERSION")
    let sources = work.request.kind == .drill ? [scratch.data] : [scratch.data, directory.data]
    for data in sources where DurableFile.text(data + "/PG_VERSION") == version {
      // The live data may be damaged.
      if let control = try? await tools.controlData(of: data) { recorded.append(control) }
    }
    return ["max_prepared_transactions", "max_locks_per_transaction"].compactMap { name in
      let desired = work.specification.parameters[name].flatMap { Int($0) }
      let values = (recorded.map { $0.limits[name] } + [desired]).compactMap(\.self)
      return values.max().map { Setting(name, String($0)) }
    }
  }

  /// The recovered server, or nil if it has ended.
  private func awaitRecovery(of scratch: ScratchServer) async throws -> ServerProcess? {
    var reportedAt: ContinuousClock.Instant?
    var server: ServerProcess?
    try await waitUntil(every: .milliseconds(20)) {
      server = ServerProcess.running(in: scratch.data)
      if server == nil || server?.status == "ready" { return true }
      if reportedAt.map({ .now - $0 > .seconds(1) }) ?? true {
        reportedAt = .now
        try scratch.watchRoom()
        progress(
          "replaying WAL"
            + (scratch.lastLogged(after: "restored log file ").map {
              ": \($0.filter { $0 != "\"" }.prefix(24))"
            } ?? ""))
      }
      return false
    }
    return server
  }

  /// The message for a time that the WAL does not reach. It names the first time after the gap that a backup restores.
  private func missedTarget(
    _ detail: FailureText, in scratch: ScratchServer, after backup: BackupCatalog.Backup,
    of stanza: BackupCatalog.Stanza?
  ) async -> FailureText {
    let text: FailureText = "the archived WAL ends before that time\(detail)"
    let end = scratch.lastReplayed ?? backup.start
    guard let stanza, let later = await firstUsableBackup(in: stanza, after: backup, beyond: end) else {
      return text
    }
    return "\(text); it can be restored again from \(utcText(milliseconds: (later.ended + 1) * 1_000))"
  }

  private func recoveryFailure(
    of scratch: ScratchServer, _ stanza: BackupCatalog.Stanza?, from backup: BackupCatalog.Backup
  ) async -> BackupError {
    guard scratch.refusedTablespace == nil else {
      return BackupError(
        "the WAL after backup \(backup.label) creates a tablespace, which cannot be replayed beside the live server; "
          + "restore to an earlier time, or from a later backup", .damaged)
    }
    guard !scratch.hasMissedTarget else {
      let detail: FailureText? = scratch.lastCommit.map { "; its last commit is at \($0)" }
      return BackupError(await missedTarget(detail ?? "", in: scratch, after: backup, of: stanza))
    }
    let ended = BackupError("the scratch server was ended while it replayed WAL")
    let lead = "the WAL after backup \(backup.label) cannot be replayed"
    if let lines = scratch.logged(afterLast: "ERROR: [") {
      let failure = pgBackRest.failure(in: "ERROR: [" + lines)
      guard failure.cause != .signal else { return ended }
      return BackupError("\(lead): \(failure)", failure.cause.isDamage ? .damaged : .failed)
    }
    guard let line = scratch.lastLogged(after: "FATAL:  ") ?? scratch.lastLogged(after: "PANIC:  "),
      !line.contains("signal")
    else { return ended }
    // A limit was raised after the backup. The next one records it.
    let isDamaged =
      line.contains("maximum number of prepared transactions") || line.contains("checksum")
      || ServerLog.showsDamage(line)
    return BackupError("\(lead): \(quoting: line)", isDamaged ? .damaged : .failed)
  }
}
