import Cluster
import Manager
import Timing

/// The driver ends with its manager's process.
struct BackupDriver: Sendable {
  struct Run: Sendable {
    let work: BackupWork
    /// The start, by the machine's clock.
    let beganAt: Instant
    let endsAt: Instant
    /// A backup fails if its server restarts.
    let serverLife: UInt64?
    var outcome: BackupOutcome?
  }

  let life: Int
  var runs: [Run] = []
  var archives: [ArchiveWork] = []
  /// The restore points that the run has made.
  var points: [VolumeStepReport] = []
}

// MARK: The driver, as in `BackupRunner`

extension ClusterSimulation {
  private static let backupTime = Duration.seconds(2)
  static let repositoryDown = BackupOutcome(.failed, "the repository does not answer")

  private func backupDriver(on index: Int) -> BackupDriver? {
    backups.drivers[index].flatMap { isAlive(index, $0.life) ? $0 : nil }
  }

  mutating func apply(_ plan: BackupPlan, on index: Int, life: Int) -> ActionResult {
    guard isAlive(index, life) else { return .done }
    if plan.work.contains(where: { $0.request.kind == .backup }) || !plan.archives.isEmpty
      || !plan.spools.isEmpty
      || !plan.repositories.isEmpty
    {
      noteOutsideEffect("writes to a database's repository")
    }
    let tokens = plan.work.map(\.token) + plan.seeds
    backups.restored[index] = backups.restored[index]?.filter { tokens.contains($0.key) }
    var driver = backupDriver(on: index) ?? BackupDriver(life: life)
    driver.archives = plan.archives
    driver.runs = plan.work.map { work in
      if let run = driver.runs.first(where: { $0.work.token == work.token }) { return run }
      schedule(.notice(machine: index), after: Self.backupTime)
      return .init(
        work: work, beganAt: machines[index].clock.local(at: now), endsAt: now + Self.backupTime,
        serverLife: machines[index].databases[work.database]?.life)
    }
    backups.drivers[index] = driver.runs.isEmpty && driver.archives.isEmpty ? nil : driver
    return .done
  }

  mutating func setRepository(_ fault: RepositoryFault) {
    if backups.hangs {
      for index in machines.indices { schedule(.notice(machine: index), after: .zero) }
    }
    backups.isDown = fault == .down
    backups.hangs = fault == .hang
  }

  /// Ends the runs whose time has come, and makes the restore points that are asked for.
  mutating func advanceBackups(on index: Int) {
    guard !machines[index].isPaused, var driver = backupDriver(on: index) else { return }
    for (place, run) in driver.runs.enumerated() where run.outcome == nil && run.endsAt <= now {
      if backups.hangs, run.work.database == ExampleStack.database, run.work.request.kind != .restore {
        continue
      }
      driver.runs[place].outcome =
        run.work.request.kind == .backup ? backUp(run, on: index) : restore(run.work, on: index)
    }
    for work in driver.archives {
      for step in work.restorePoints where !driver.points.contains(where: { $0.id == step }) {
        var report = VolumeStepReport(id: step)
        report.outcome = makeRestorePoint(for: work, on: index)
        driver.points.append(report)
      }
    }
    backups.drivers[index] = driver
  }

  func backupObservation(of database: String, on index: Int) -> BackupObservation? {
    guard let driver = backupDriver(on: index) else { return nil }
    var seen = BackupObservation()
    if let run = driver.runs.first(where: { $0.work.database == database }) {
      seen.token = run.work.token
      seen.outcome = run.outcome
    }
    if let work = driver.archives.first(where: { $0.database == database }),
      let stanza = work.settings.stanza,
      let server = machines[index].databases[database]
    {
      seen.restorePoints = driver.points.filter { work.restorePoints.contains($0.id) }
      if backups.isDown {
        seen.archiveFailure = Self.repositoryDown.message
      } else if server.isServing, backups.stanzas[stanza]?.conflicts(with: server) == true {
        seen.conflict = ArchiveConflict(stanza: stanza, file: "of timeline \(server.timeline)")
      }
    }
    return seen == BackupObservation() ? nil : seen
  }

  func histories(of database: String) -> [BackupHistory] {
    backups.stanzas.values.filter { $0.database == database }.map(\.history)
  }

  private mutating func backUp(_ run: BackupDriver.Run, on index: Int) -> BackupOutcome {
    let work = run.work
    let name = run.work.database
    let time = wallMilliseconds(of: index)
    guard !backups.isDown else { return Self.repositoryDown }
    guard work.ownsRepository || histories(of: name).allSatisfy({ work.writtenStanzas.contains($0.stanza) })
    else { return BackupOutcome(.foreignRepository, "the repository holds backups of an earlier database") }
    guard let server = machines[index].databases[name], server.isServing, server.life == run.serverLife,
      !server.isDamaged, let stanza = work.specification.backup?.stanza,
      server.configuration?.backup?.stanza == stanza
    else { return BackupOutcome(.failed, "the server does not run as the primary, or does not archive") }
    if !backups.stanzas.has(stanza) {
      backups.stanzas[stanza] = Stanza(stanza, of: name, cluster: work.owners.first?.cluster, data: server)
    }
    guard archive(name, on: index) != nil else { return BackupOutcome(.failed, "its WAL was not archived") }
    backups.stanzas[stanza]?.addBackup(work.token, at: time)
    backups.lastMilliseconds[name] = time - Int64(machines[index].clock.wallOffset.milliseconds)
    counters[.backups] += 1
    operations.effects.insert(.run(work.token, of: name))
    return BackupOutcome(.succeeded, "backed up")
  }

  private mutating func makeRestorePoint(for work: ArchiveWork, on index: Int) -> BackupOutcome {
    let name = "point-\(events)"
    guard let stanza = archive(work.database, on: index, point: name),
      let server = machines[index].databases[work.database]
    else { return BackupOutcome(.failed, "the restore point was not archived") }
    var outcome = BackupOutcome(.succeeded, "")
    outcome.restorePoint = RestorePoint(
      milliseconds: wallMilliseconds(of: index),
      record: .init(
        stanza: stanza, name: name, timeline: server.timeline,
        position: server.wal.position(at: server.flushed)))
    return outcome
  }

  // MARK: The archive

  /// The servers archive by themselves, also without a manager.
  mutating func archiveAll() {
    guard !backups.stanzas.isEmpty else { return }
    for index in machines.indices {
      for name in machines[index].databases.keys { _ = archive(name, on: index) }
    }
  }

  /// Returns the stanza that has the server's flushed WAL now; nil if none has.
  private mutating func archive(_ database: String, on index: Int, point: String? = nil) -> String? {
    guard !backups.isDown, let server = machines[index].databases[database], server.isServing,
      let stanza = server.configuration?.backup?.stanza,
      backups.stanzas[stanza]?.conflicts(with: server) == false
    else { return nil }
    let time = wallMilliseconds(of: index)
    backups.stanzas[stanza]?.archive(server, at: time, point: point)
    return stanza
  }
}

// MARK: Checks

extension ClusterSimulation {
  /// Names a database or a volume that is to have backups, and of whose data the repository has none.
  var whyNotBackedUp: String? {
    for (name, database) in newestDatabases ?? SortedMap() where database.specification.backup != nil {
      guard let server = machine(named: database.primary).flatMap({ machines[$0].databases[name] }),
        server.isServing, !backups.stanzas.values.contains(where: { $0.latest.line == server.line })
      else { continue }
      return "database \(name) has no backup of its present data"
    }
    let lacking = newest { $0.state.volumes }?.values.first {
      let history = volumes[$0.specification.source]
      return $0.specification.backup != nil && history.backup == nil && !history.allows(VolumeHistory.empty)
    }
    return lacking.map { "volume \($0.name) has no backup" }
  }

  /// The model's runs report no progress, so each turn lasts until its run ends or yields.
  mutating func checkBackupTurns() {
    for index in machines.indices where !machines[index].isPaused {
      let ofDatabases = (backupDriver(on: index)?.runs ?? []).filter {
        $0.outcome == nil && $0.work.request.kind != .restore
      }
      let runs = (ofDatabases.map { (token: $0.work.token, beganAt: $0.beganAt) } + volumeTurns(on: index))
        .sorted { $0.beganAt < $1.beganAt }
      for (first, second) in zip(runs, runs.dropFirst()) where second.beganAt - first.beganAt < .seconds(29) {
        // Each driver gets its own plan, so one may begin a run just before the other ends a cancelled one.
        guard machines[index].clock.local(at: now) - second.beganAt > .milliseconds(100) else { continue }
        violate(
          .backupsTakeTurns, "\(machines[index].name) works on the runs \(first.token) and \(second.token)")
      }
    }
  }

  mutating func checkFreshBackup(before task: DesiredTask) {
    guard let (database, since) = operations.backupFirst, task.id.placedAt > since,
      let run = newestState?.workloads.run(of: task)
    else { return }
    let last = backups.lastMilliseconds[database, default: 0]
    guard last / 1_000 < run.due else { return }
    violate(
      .backupBeforeJob, "\(task.containerName) starts without a backup made since it was due",
      unless: [.wrongClock: (last + backups.clockLeadMilliseconds) / 1_000 >= run.due])
  }

  mutating func checkStanza(of specification: DatabaseSpecification, _ model: DatabaseModel, on index: Int) {
    guard model.server == .primary, let stanza = specification.backup?.stanza else { return }
    if backups.lines[stanza, default: model.line] != model.line {
      violate(.restoreIsClean, "\(machines[index].name) archives a second history into stanza \(stanza)")
    }
    backups.lines[stanza] = model.line
  }
}
