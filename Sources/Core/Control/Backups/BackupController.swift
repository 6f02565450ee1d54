import Cluster
import Raft

extension Controllers {
  /// Backups that the schedule does not ask for wait until the database has kept its roles for this long.
  static let backupSettlesAfter = Duration.seconds(30)

  /// Begins the backups and drills that are due, and moves each run on when its node has done its part.
  mutating func decideBackups(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for (name, database) in input.state.databases where database.usesBackups {
      if let conflict = conflict(of: database, input) {
        pass.propose(.backup(name, .diverge(conflict)))
      } else if let run = database.backups.run {
        let isLate = hasExpired(input.state.deadline(ofDatabaseRun: run), input, &pass)
        if let change = next(of: run, database, input) ?? (isLate ? expiry(of: run, name, &pass) : nil) {
          pass.propose(.backup(name, change))
        }
      } else if let kind = due(for: database, input, &pass) {
        pass.schedule(.backup(name, .begin(BackupRequest(kind))), input)
      }
    }
  }

  private func expiry(of run: BackupRun, _ name: String, _ pass: inout ControllerPass) -> BackupChange? {
    guard run.phase == .stopping || !run.request.isInPlace else {
      noteOverdue(run, of: name, &pass)
      return nil
    }
    let reason =
      run.request.copy.map { "database \($0) did not start; see `tercet db status \($0)`" }
      ?? "its stack's containers did not stop in time, so nothing was replaced; see `tercet status`"
    return .finish(run: run.id, BackupOutcome(.failed, FailureText(reason)))
  }

  /// Only the primary's finding counts: a replaced one also finds WAL that it did not write.
  private func conflict(of database: Database, _ input: ControllerInput) -> ArchiveConflict? {
    guard database.backups.run?.request.kind != .restore,
      let stanza = database.backups.generation?.stanza,
      let conflict = readyPrimary(of: database, input)?.backup?.conflict
    else { return nil }
    return conflict.stanza == stanza ? conflict : nil
  }

  private func next(of run: BackupRun, _ database: Database, _ input: ControllerInput) -> BackupChange? {
    guard run.phase != .opening else { return nil }
    func failure(_ reason: FailureText) -> BackupChange {
      .finish(run: run.id, BackupOutcome(.failed, reason))
    }
    // A backup of a replaced primary may end in WAL that its successor never had.
    if run.request.kind == .backup, !database.mayServe(on: run.node) {
      return failure("the primary moved away from \(run.node) meanwhile")
    }
    if run.request.isInPlace, database.primary != nil,
      let reason = input.state.backups.refusalToRestore(run.request, database, on: run.node)
    {
      return failure(FailureText(reason))
    }
    if input.isAbsent(run.node, settings) { return failure("node \(run.node) was lost meanwhile") }
    guard input.silence(of: run.node) < settings.nodeHeardWithin else { return nil }
    if run.phase == .stopping {
      // Its volume's run replaces both.
      guard !run.request.isJoint else { return nil }
      let services = input.state.services.keys.filter { $0.stack == database.stack }
      return hasStopped(services, since: database.backups.stoppedAt, input) ? .replace(run: run.id) : nil
    }
    let seen = input.database(database.specification.name, on: run.node)?.backup
    return seen?.token == run.token ? seen?.outcome.map { .finish(run: run.id, $0) } : nil
  }

  /// Whether every node that can tell has none of the containers running that the entry at `index` stopped.
  func hasStopped(_ services: [ServiceName], since index: Index, _ input: ControllerInput) -> Bool {
    let state = input.state
    return state.nodes.values.allSatisfy { node in
      guard node.health == .ready, !input.engineless.contains(node.name) else { return true }
      guard let report = input.reports[node.name], report.appliedIndex >= index, !report.awaitsEngine else {
        return false
      }
      // Such a report lists no orphans, although they run on.
      if report.lacksEngine, node.description.runsContainers,
        services.contains(where: { state.pins.pinnedNode(of: $0) ?? node.name == node.name })
      {
        return false
      }
      return report.tasks.allSatisfy { task in
        task.phase.hasEnded || state.tasks.has(task.task) || !services.contains { task.isOf($0) }
      }
    }
  }

  private mutating func due(for database: Database, _ input: ControllerInput, _ pass: inout ControllerPass)
    -> BackupRequest.Kind?
  {
    guard let plan = database.specification.backup, let seen = readyPrimary(of: database, input) else {
      return nil
    }
    let steady = Condition.databaseSteady(database: database.specification.name, epoch: database.epoch)
    let isSettled = timers.hasHeld(steady, for: Self.backupSettlesAfter, &pass)
    return database.backups.due(
      by: plan, isSettled: isSettled, hasGap: seen.reportsArchiveGap, at: input.wallClockMilliseconds)
  }

  /// The primary's observation, if a backup could begin there now.
  func readyPrimary(of database: Database, _ input: ControllerInput) -> DatabaseObservation? {
    guard let primary = database.primary, input.state.nodes[primary]?.health == .ready,
      let seen = input.database(database.specification.name, on: primary), case .primary = seen.server,
      !seen.pendingRestart.contains("archive_mode"), !database.isPaused || database.backups.generation != nil
    else { return nil }
    return seen
  }
}

extension Backups {
  private static let retries = RetryPolicy<Duration>(first: .seconds(60), limit: .seconds(64 * 60))

  /// The run that should begin now, if the data's node is ready for one.
  func due(by plan: BackupSettings, isSettled: Bool, hasGap: Bool = false, at now: Int64) -> BackupRequest
    .Kind?
  {
    // Only an operator can say which history counts.
    guard !isSuspended else { return nil }
    if generation == nil || needsBackup || hasGap, isSettled, mayRetry(at: now) { return .backup }
    guard let last = lastBackup else { return nil }
    if plan.schedule.isDue(since: last.startedMilliseconds, at: now) { return .backup }
    guard let drill = plan.drill, lastGoodBackup != nil, generation != nil else { return nil }
    return drill.isDue(since: lastDrill?.startedMilliseconds ?? firstBackupMilliseconds, at: now)
      ? .drill : nil
  }

  func mayRetry(at milliseconds: Int64) -> Bool {
    guard failures > 0, let ended = lastBackup?.endedMilliseconds else { return true }
    return abs(milliseconds - ended) >= Self.retries.delay(afterFailures: failures).milliseconds
  }
}

extension Schedule {
  /// A due time that was missed is made up once. A last run far in the future came from a wrong clock.
  fileprivate func isDue(since last: Int64, at now: Int64) -> Bool {
    guard now > 0 else { return false }
    if last > now + 86_400_000 { return true }
    guard let due = next(after: last / 1_000, anchor: last / 1_000) else { return false }
    return due <= now / 1_000
  }
}

extension DatabaseObservation {
  /// Whether the node reports that the last backup and the archived WAL do not reach the present.
  ///
  /// No gap is assumed before the node has reported on its backups, or each restart of the node would cause a backup.
  /// The backup that closes a real gap begins once the gap is reported.
  fileprivate var reportsArchiveGap: Bool {
    guard let backup else { return false }
    return backup.hasGap
  }
}
