internal import Cluster
internal import Glibc
internal import Support

extension BackupJob {
  /// Restores into a directory of its own and replays the WAL there. A drill then checks the data and deletes it.
  func restore() async throws -> BackupOutcome {
    let scratch = ScratchServer(
      token: work.token, configuration: configuration, files: files, owner: pgBackRest.owner)
    // The Raft log may already rely on this data.
    if let message = DurableFile.text(scratch.marker) {
      return success(FailureText(message), scratch.origin, scratch.warnings)
    }
    try scratch.remove()
    do {
      let proof = try await prepareProof()
      let catalog = try await pgBackRest.catalog()
      let (backup, origin) = try await choose(from: catalog)
      var message = try await restore(backup, of: catalog, into: scratch, proof: proof)
      if origin.stanza != pgBackRest.settings.stanza { message += "; from \(origin.history)" }
      try Task.checkCancellation()
      guard work.request.kind == .drill else {
        try scratch.complete(message.encoded, origin)
        return success(message, origin, scratch.warnings)
      }
      try scratch.remove()
      // This was one of the `pointDrills`.
      guard work.request.point == nil else { return success(message, nil, []) }
      // The log has the result too, and the next backup repeats this.
      try? await withDeadline(.seconds(BackupFiles.archiveSeconds)) { try await self.recordDrill(of: backup) }
      let notes = try await drillRestorePoints(after: backup)
      var outcome = success(([message] + notes).joined(separator: "; "), nil, [])
      outcome.label = backup.label
      return outcome
    } catch {
      PgBackRest.kill(naming: pgBackRest.file)
      try? scratch.remove()
      throw error
    }
  }

  /// Restores to each volume's point as a joint restore would. Returns notes for the operator.
  private func drillRestorePoints(after backup: BackupCatalog.Backup) async throws -> [FailureText] {
    var notes: [FailureText] = []
    for (volume, drill) in work.pointDrills {
      let job = try BackupJob(drill, configuration: configuration, audit: nil) { [progress] in
        progress("restore point of \(volume): \($0)")
      }
      do {
        _ = try await job.restore()
      } catch {
        try Task.checkCancellation()
        // The verdict is not `damaged`, because another backup of the database would not help.
        throw BackupError(
          """
          backup \(backup.label) is intact, but the database cannot be restored to match the newest backup of volume \
          \(volume); run `tercet backup create \(volume)` for a new restore point, and then \
          `tercet backup verify \(work.database)`. The restore failed with: \(error)
          """)
      }
      notes.append("reached the restore point of volume \(volume)")
    }
    return notes
  }

  private func success(_ message: FailureText, _ origin: RestoreOrigin?, _ warnings: [String])
    -> BackupOutcome
  {
    var outcome = BackupOutcome(.succeeded, message)
    outcome.warnings = warnings.map { FailureText($0) }
    if work.reportsOrigin { outcome.origin = origin }
    return outcome
  }

  /// Returns the run's message.
  private func restore(
    _ backup: BackupCatalog.Backup, of catalog: BackupCatalog, into scratch: ScratchServer, proof: Proof?
  ) async throws -> FailureText {
    let request = work.request
    let isDrill = work.request.kind == .drill
    let tools = try await configuration.tools(version: Int(backup.version))
    try await restoreFiles(of: backup, into: scratch)
    let (server, isToEnd) = try await replayWAL(after: backup, of: catalog, in: scratch, tools)
    let end = try checkEnd(
      scratch.session.connect(to: server), catalog[backup.stanza], from: backup, isToEnd: isToEnd,
      proof: proof)
    var notes: [FailureText] = [end.lastCommit.map { "last commit at \($0)" }, end.warning].compactMap(\.self)
    notes += try checkDatabase(of: scratch, server, lastCommit: end.lastCommit)
    if let note = try scratch.mergeTablespaces(server, progress: progress) { notes.append(FailureText(note)) }
    if isDrill {
      // The drill of the latest state reads the pages.
      if request.point == nil { try await checkAllPages(of: scratch, server, from: backup, tools) }
      return (["backup \(backup.label) restored and checked"] + notes).joined(separator: "; ")
    }
    if backup.hasBadPages { notes.append("the backup has pages with wrong checksums") }
    let adoption = Adoption(work, scratch, server)
    if let copy = request.copy { notes += try adoption.rename(to: copy).map { FailureText($0) } }
    if let target = work.target {
      notes += try adoption.prepare(for: target, progress: progress).map { FailureText($0) }
    }
    progress("stopping the scratch server")
    try await scratch.stop(tools, asCopy: request.copy != nil || work.target != nil)
    return (["backup \(backup.label) restored"] + notes).joined(separator: "; ")
  }

  private func restoreFiles(of backup: BackupCatalog.Backup, into scratch: ScratchServer) async throws {
    try scratch.checkRoom(for: backup.databaseBytes)
    try scratch.create()
    let options = [
      "--stanza=" + backup.stanza, "--pg1-path=" + scratch.data, "--set=" + backup.label,
      "--tablespace-map-all=" + scratch.tablespaces,
      // The scratch server chooses the timeline. Without this option, which excludes `--type=none`, pgBackRest 2.55
      // refuses a backup that the latest timeline does not continue.
      "--target-timeline=current",
    ]
    do {
      try await copy("restore", options, title: "restoring the files of \(backup.label)") {
        try scratch.watchRoom()
      }
    } catch let error as BackupError where error.cause.isDamage {
      throw BackupError("backup \(backup.label) is damaged: \(error)", .damaged)
    }
    try scratch.removeRecoverySettings()
  }

  /// Returns the promoted scratch server, and whether it had no target before the end of the WAL.
  private func replayWAL(
    after backup: BackupCatalog.Backup, of catalog: BackupCatalog, in scratch: ScratchServer, _ tools: Tools
  ) async throws -> (server: ServerProcess, isToEnd: Bool) {
    // The source of a copy is not asked to archive, so its newest commits are only in its server's own WAL.
    let hasTail = work.hasSourceServer && backup.stanza == pgBackRest.settings.stanza
    let fetcher = try WALFetcher(
      pgBackRest, after: backup, for: scratch, tail: hasTail ? directory.data + "/pg_wal" : nil)
    defer { fetcher.stop() }
    let limits = await recoveryLimits(of: scratch, tools)
    func replay(_ work: BackupWork, stoppingBefore position: LSN? = nil) async throws -> ServerProcess? {
      try await scratch.start(
        for: work, on: backup.timeline, limits: limits, stoppingBefore: position,
        fetchingWith: fetcher.command, tools)
      return try await awaitRecovery(of: scratch)
    }
    var recovered = try await replay(work)
    if recovered == nil, let position = await positionOfLaterTablespace(scratch, tools) {
      recovered = try await replay(work, stoppingBefore: position)
    }
    var isToEnd = !work.request.hasTarget
    if recovered == nil, scratch.hasMissedTarget,
      work.mayEndEarly(in: backup.stanza, afterBackupEnded: backup.ended, among: catalog.histories)
    {
      var whole = work
      whole.request.targetMilliseconds = nil
      isToEnd = true
      recovered = try await replay(whole)
      try scratch.warn("its archive ends before the volume's backup began, so it may be older than the files")
    }
    guard let recovered else { throw recoveryFailure(of: scratch, catalog[backup.stanza], from: backup) }
    return (recovered, isToEnd)
  }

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

  /// Nil if the server has ended.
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

  private func recoveryFailure(
    of scratch: ScratchServer, _ stanza: BackupCatalog.Stanza?, from backup: BackupCatalog.Backup
  ) -> BackupError {
    guard scratch.refusedTablespace == nil else {
      return BackupError(
        "the WAL after backup \(backup.label) creates a tablespace, which cannot be replayed beside the live server; "
          + "restore to an earlier time, or from a later backup", .damaged)
    }
    guard !scratch.hasMissedTarget else {
      let lastCommit = scratch.lastLogged(after: "last completed transaction was at log time ")
      let later = stanza?.backups.first { $0.ended > backup.ended }
      let resumes: FailureText? = later.map {
        "; it can be restored again from \(utcText(milliseconds: ($0.ended + 1) * 1_000))"
      }
      return BackupError(
        "the archived WAL ends before that time" + (lastCommit.map { "; its last commit is at \($0)" } ?? "")
          + (resumes ?? ""))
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
