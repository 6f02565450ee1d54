internal import Cluster
internal import Glibc
internal import Logging
internal import Support
internal import Synchronization

/// Carries out a node's `BackupPlan`. Runs never wait for a database's steps, nor steps for them.
final class BackupRunner: Sendable {
  private let configuration: PostgresServer.Configuration
  private let logger: Logger
  private let shared = Mutex(Shared())

  private struct Shared {
    var plan = BackupPlan()
    /// The runs, by database.
    var runs: [String: (task: Task<Void, Never>, seen: BackupObservation)] = [:]
    /// The audits, by database.
    var audits: [String: (audit: ArchiveAudit, task: Task<Void, Never>)] = [:]
    /// The spools, by database.
    var spools: [String: (archiver: SpoolArchiver, task: Task<Void, Never>)] = [:]
    /// The proofs, by database.
    var proofs: [String: (proof: RepositoryProof, task: Task<Void, Never>)] = [:]
    /// The test commits of drills, by token.
    var commits: [String: Task<Void, Never>] = [:]
    /// The restore points of volumes' backups, by step.
    var points: [String: (task: Task<Void, Never>, report: VolumeStepReport)] = [:]
  }

  init(configuration: PostgresServer.Configuration, logger: Logger) {
    self.configuration = configuration
    self.logger = logger
  }

  /// Applies the plan and returns at once.
  ///
  /// - Parameter changed: called with a database's name when its observation has changed.
  func apply(_ plan: BackupPlan, changed: @escaping @Sendable (String) -> Void) {
    shared.withLock { shared in
      shared.plan = plan
      applyArchives(&shared, changed: changed)
      applyRestorePoints(&shared, changed: changed)
      applySpools(&shared, changed: changed)
      applyProofs(&shared, changed: changed)
      for (database, run) in shared.runs where !plan.work.contains(where: { $0.token == run.seen.token }) {
        run.task.cancel()
        shared.runs[database] = nil
      }
      for work in plan.work where shared.runs[work.database] == nil {
        var seen = BackupObservation()
        seen.token = work.token
        let audit = work.target == nil ? shared.audits[work.database]?.audit : nil
        shared.runs[work.database] = (Task { await self.run(work, audit, changed: changed) }, seen)
      }
    }
    QueueExecutor.detach(label: "postgres.backups.tidy") { self.tidy() }
  }

  private func applyArchives(_ shared: inout Shared, changed: @escaping @Sendable (String) -> Void) {
    let archives = shared.plan.archives
    for (database, known) in shared.audits
    where !archives.contains(where: { $0.database == database && $0.settings == known.audit.settings }) {
      known.task.cancel()
      shared.audits[database] = nil
    }
    for (token, task) in shared.commits where !archives.contains(where: { $0.drill == token }) {
      task.cancel()
      shared.commits[token] = nil
    }
    for archive in archives {
      if shared.audits[archive.database] == nil {
        let audit = ArchiveAudit(archive, configuration: configuration, logger: logger) {
          changed(archive.database)
        }
        shared.audits[archive.database] = (audit, Task { await audit.run() })
      }
      guard let token = archive.drill, shared.commits[token] == nil,
        let audit = shared.audits[archive.database]?.audit
      else { continue }
      shared.commits[token] = Task {
        // The server may be starting. The drill reports a commit that never comes.
        _ = try? await waitUntil(every: .seconds(1)) {
          do {
            _ = try await audit.archive(TestCommit(token: token))
            return true
          } catch {
            self.logger.debug("database \(archive.database): no test commit yet: \(error)")
            return false
          }
        }
      }
    }
  }

  private func applyRestorePoints(_ shared: inout Shared, changed: @escaping @Sendable (String) -> Void) {
    let archives = shared.plan.archives
    for (step, known) in shared.points where !archives.contains(where: { $0.restorePoints.contains(step) }) {
      known.task.cancel()
      shared.points[step] = nil
    }
    for archive in archives {
      guard let audit = shared.audits[archive.database]?.audit else { continue }
      for step in archive.restorePoints where shared.points[step] == nil {
        let task = Task {
          let outcome = await Self.restorePoint(from: audit)
          guard !Task.isCancelled else { return }
          self.shared.withLock { $0.points[step]?.report.outcome = outcome }
          changed(archive.database)
        }
        shared.points[step] = (task, VolumeStepReport(id: step))
      }
    }
  }

  /// The leader sets the time limit.
  private static func restorePoint(from audit: ArchiveAudit) async -> BackupOutcome {
    var outcome = BackupOutcome(.succeeded, "")
    do {
      try await waitUntil(every: .seconds(2)) {
        outcome.restorePoint = try await audit.archiveRestorePoint()
        return outcome.restorePoint != nil
      }
    } catch {
      return BackupOutcome(.failed, "\(error)")
    }
    return outcome
  }

  private func applySpools(_ shared: inout Shared, changed: @escaping @Sendable (String) -> Void) {
    for (database, known) in shared.spools where !shared.plan.spools.contains(known.archiver.work) {
      known.task.cancel()
      shared.spools[database] = nil
    }
    for work in shared.plan.spools where shared.spools[work.database] == nil {
      let archiver = SpoolArchiver(work, configuration: configuration, logger: logger) {
        changed(work.database)
      }
      shared.spools[work.database] = (archiver, Task { await archiver.run() })
    }
  }

  private func applyProofs(_ shared: inout Shared, changed: @escaping @Sendable (String) -> Void) {
    let desired = shared.plan.repositories
    for (database, known) in shared.proofs
    where !desired.contains(where: { $0.database == database && $0.settings == known.proof.settings }) {
      known.task.cancel()
      shared.proofs[database] = nil
    }
    for work in desired {
      if let known = shared.proofs[work.database] {
        known.proof.expect(work.marks)
      } else {
        let proof = RepositoryProof(work, configuration: configuration, logger: logger) {
          changed(work.database)
        }
        shared.proofs[work.database] = (proof, Task { await proof.run() })
      }
    }
  }

  /// Ends the runs without a result; the next process does them again.
  func shutdown() {
    let tasks = shared.withLock {
      [
        $0.runs.values.map(\.task), $0.audits.values.map(\.task), $0.spools.values.map(\.task),
        $0.proofs.values.map(\.task), Array($0.commits.values), $0.points.values.map(\.task),
      ].joined()
    }
    for task in tasks { task.cancel() }
  }

  /// The observation, or nil for a database without backups. It reads only from a tmpfs, so it does not
  /// block.
  func observation(of database: String) -> BackupObservation? {
    let known = shared.withLock {
      $0.plan.databases.contains(database) ? $0.runs[database]?.seen ?? .init() : nil
    }
    guard var seen = known else { return nil }
    let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
    seen.archiveFailure = DurableFile.text(files.failure).map {
      PgBackRestFailure(log: $0, hiding: files.archiverSecrets).text
    }
    let (audit, archive) = shared.withLock { shared in
      (shared.audits[database]?.audit, shared.plan.archives.first { $0.database == database })
    }
    if let finding = audit?.finding {
      let lacksBackup = finding.hasNoBackup && archive?.expectsBackup == true
      seen.gapReason = lacksBackup ? "the repository has no backup of the present data" : finding.gap
      seen.archiveFailure = seen.archiveFailure ?? finding.failure ?? audit?.idleFailure
      seen.confirmedSegment = finding.confirmedSegment
      seen.backupWithBadPages = finding.backupWithBadPages
    }
    if let stanza = archive?.settings.stanza {
      let refused = DurableFile.text(files.conflict)?.split(whereSeparator: \.isWhitespace).map(String.init)
      let file = audit?.finding.foreignSegment ?? (refused?.first == stanza ? refused?.last : nil)
      seen.conflict = file.map { ArchiveConflict(stanza: stanza, file: $0) }
    }
    if let spool = shared.withLock({ $0.spools[database]?.archiver })?.finding {
      seen.spooledSegments = spool.waiting
      seen.spoolFailure = spool.failure
    }
    if let proof = shared.withLock({ $0.proofs[database]?.proof })?.finding {
      seen.mark = proof.mark
      seen.sharingFailure = proof.failure
    }
    seen.restorePoints = shared.withLock { shared in
      (archive?.restorePoints ?? []).compactMap { shared.points[$0]?.report }
    }
    seen.hasGap = seen.gapReason != nil || access(files.gap, F_OK) == 0
    return seen
  }

  /// Reads the repository now.
  func catalog(of specification: DatabaseSpecification, within limit: Swift.Duration) async throws
    -> BackupCatalog
  {
    guard let settings = specification.backup else {
      throw BackupError("it has no `backup:` in its stack file")
    }
    let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: specification.name)
    let tool = try PgBackRest(
      settings, files, writing: "list-\(UInt64.random(in: 0 ... .max)).conf", configuration)
    defer { unlink(tool.file) }
    let deadline = ContinuousClock.now + limit
    var catalog = try await tool.catalog(
      within: limit - .seconds(1), options: ["--io-timeout=\(limit.components.seconds / 3)"])
    let newestFirst = catalog.stanzas.enumerated().sorted {
      $0.1.backups.last?.ended ?? 0 > $1.1.backups.last?.ended ?? 0
    }
    for (index, stanza) in newestFirst {
      catalog.stanzas[index].error = stanza.error.map { tool.explain($0).encoded }
      do {
        catalog.stanzas[index].reaches = try await withDeadline(deadline - .now, throwing: tool.silence) {
          try await tool.reaches(in: stanza)
        }
      } catch {
        catalog.stanzas[index].reachError = "\(error)"
      }
    }
    return catalog
  }

  private func run(_ work: BackupWork, _ audit: ArchiveAudit?, changed: @escaping @Sendable (String) -> Void)
    async
  {
    let database = work.database
    @Sendable func note(_ change: (inout BackupObservation) -> Void) {
      let isChange = shared.withLock { shared in
        guard var seen = shared.runs[database]?.seen, seen.token == work.token else { return false }
        change(&seen)
        defer { shared.runs[database]?.seen = seen }
        return seen != shared.runs[database]?.seen
      }
      if isChange { changed(database) }
    }
    let outcome: BackupOutcome
    do {
      let progress: @Sendable (String) -> Void = { text in note { $0.progress = text } }
      if let target = work.target, work.specification.backup == nil {
        outcome = try await ServerCopy(work, into: target, configuration: configuration, progress: progress)
          .perform()
      } else {
        outcome = try await BackupJob(work, configuration: configuration, audit: audit, progress: progress)
          .perform()
      }
    } catch {
      outcome = BackupOutcome((error as? BackupError)?.verdict ?? .failed, "\(error)")
    }
    guard !Task.isCancelled else { return }
    logger.log(
      level: outcome.verdict == .succeeded ? .info : .error,
      "database \(database): \(work.request.kind) \(outcome.verdict == .succeeded ? "done" : "failed"): \(outcome.message.encoded)"
    )
    note { $0.outcome = outcome }
  }

  /// Removes the files of finished runs and removed databases, including those of an earlier process.
  /// Restored data that no database has started from is only a copy of the repository's.
  private func tidy() {
    let root = BackupFiles.root(of: configuration.dataDirectory)
    // The restores are listed before the plan is read, so that the files of a later plan are not removed.
    let restores = Directory.names(in: configuration.dataDirectory).filter {
      $0.hasPrefix(ScratchServer.prefix)
    }
    let directories = Directory.names(in: root).map { ($0, Directory.names(in: root + "/" + $0)) }
    let plan = shared.withLock { $0.plan }
    let tokens = plan.work.map(\.token) + plan.seeds
    for (database, names) in directories {
      let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
      for file in names.map({ files.path + "/" + $0 })
      where file.hasPrefix(files.runPrefix)
        && !tokens.contains(where: { file.hasPrefix(files.configuration(ofRun: $0)) })
      {
        PgBackRest.kill(naming: file)
        unlink(file)
      }
      if !plan.databases.contains(database) { try? Directory.remove(files.path) }
    }
    for token in restores.map({ String($0.dropFirst(ScratchServer.prefix.count)) })
    where !tokens.contains(token) {
      do {
        try ScratchServer.remove(token: token, in: configuration.dataDirectory)
      } catch {
        logger.notice("the files of an ended restore or drill are not removed yet: \(error)")
      }
    }
  }
}
