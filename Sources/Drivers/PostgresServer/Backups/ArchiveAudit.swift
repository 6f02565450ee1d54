internal import Cluster
internal import Glibc
internal import Logging
internal import Support
internal import Synchronization

/// Confirms on the primary that the repository holds a backup and every finished WAL segment since, whatever Postgres'
/// archiver reports. A missing segment that the server still has is queued again.
///
/// It reads the repository only after the archive queue has changed, and once an hour from the backup on. While the
/// repository has every finished segment, its `IdleRecorder` accounts for the unfinished one there.
actor ArchiveAudit {
  struct Finding: Hashable, Sendable {
    var hasNoBackup = false
    /// Why the newest backup and the WAL after it do not reach the present.
    var gap: String?
    var failure: FailureText?
    var confirmedSegment: String?
    var backupWithBadPages: String?
    /// A segment in the repository that lies beyond the primary's WAL.
    var foreignSegment: String?
  }

  /// The progress since the newest backup was read from the catalog.
  private struct Ledger {
    var history: RecoveryPath
    var backup: BackupCatalog.Backup
    /// The stanza's WAL directory in the repository.
    var directory: String
    /// The first segment that was not finished at the last check.
    var next: UInt64
    var unconfirmed: [String]
    var confirmedSegment: String?
    var requeued: Set<String> = []
    var openedAt = ContinuousClock.now
  }

  /// Changes when a check may find something new.
  private struct Trigger: Hashable {
    var files: [FileState?]
  }

  nonisolated let settings: BackupSettings
  private nonisolated let published = Mutex(Finding())
  private nonisolated let publishedIdleFailure = Mutex<FailureText?>(nil)
  private let stanza: String
  private let database: String
  private let configuration: PostgresServer.Configuration
  private let files: BackupFiles
  private let session: BackupSession
  private let queue: ArchiveQueue
  private let logger: Logger
  private let changed: @Sendable () -> Void
  private nonisolated let executor: QueueExecutor

  private var ledger: Ledger?
  /// The revision is raised whenever the ledger is replaced. A check that began before is repeated.
  private var revision = 0
  private var last: (trigger: Trigger, repeatAt: ContinuousClock.Instant)?
  private var oldestWaiting: (name: String?, since: ContinuousClock.Instant) = (nil, .now)
  private var errors = 0
  private var idleness: IdleRecorder

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
  nonisolated var finding: Finding { published.withLock { $0 } }
  /// The value of `IdleRecorder.failure`.
  nonisolated var idleFailure: FailureText? { publishedIdleFailure.withLock { $0 } }

  private static let fullCheckInterval = Duration.seconds(3_600)
  private static let retryInterval = Duration.seconds(15)
  private static let longestWait = Duration.seconds(3 * BackupFiles.archiveSeconds)

  init(
    _ archive: ArchiveWork, configuration: PostgresServer.Configuration, logger: Logger,
    changed: @escaping @Sendable () -> Void
  ) {
    let data = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: archive.database).data
    settings = archive.settings
    stanza = archive.settings.stanza ?? ""
    database = archive.database
    self.configuration = configuration
    self.logger = logger
    self.changed = changed
    files = BackupFiles(dataDirectory: configuration.dataDirectory, database: archive.database)
    session = BackupSession(data: data)
    queue = ArchiveQueue(data: data)
    idleness = IdleRecorder(database: archive.database, configuration: configuration, session: session)
    executor = QueueExecutor(label: "postgres.audit.\(archive.database)")
  }

  /// Checks until it is cancelled.
  func run() async {
    repeat {
      if last.map({ $0.trigger != trigger || $0.repeatAt <= .now }) ?? true { await check() }
      await recordIdleness()
    } while await nextTick(of: .seconds(5))
  }

  private func recordIdleness() async {
    guard let ledger else { return }
    var recorder = idleness
    if ledger.unconfirmed.isEmpty {
      await recorder.renew(atSegment: ledger.next, of: ledger.history, with: pgBackRest)
    }
    await recorder.followSegments(
      before: ledger.next, except: ledger.unconfirmed, of: ledger.history, with: pgBackRest)
    idleness = recorder
    guard recorder.failure != idleFailure else { return }
    publishedIdleFailure.withLock { [failure = recorder.failure] in $0 = failure }
    changed()
  }

  /// Forgets the findings, which a new backup has outdated, and checks from that backup on.
  func restart() async {
    revision += 1
    ledger = nil
    last = nil
    errors = 0
    publish(Finding())
    await check()
  }

  /// Makes a run's test commit and brings the archive up to it.
  ///
  /// - Returns: why the commit may not be archived; nil if the archiver reported no failure.
  /// - Throws: if the commit was not made.
  func archive(_ commit: TestCommit) async throws -> FailureText? {
    guard let connection = try session.connectToPrimary()?.connection else {
      throw BackupError("its server on \(configuration.node) does not run as the primary")
    }
    try commit.write(.committed, connection)
    await check()
    var failure: FailureText?
    do {
      try await queue.flush(connection, files: files, pgBackRest: try pgBackRest())
      failure = try foreignSetting(connection).map { FailureText($0) }
    } catch {
      try Task.checkCancellation()
      failure = "\(error)"
    }
    // Without it a drill only waits longer.
    try? commit.write(.flushed, connection)
    return failure
  }

  /// Makes a restore point, and confirms that the repository has a backup and all WAL up to it.
  ///
  /// - Returns: nil if that is worth another attempt.
  func archiveRestorePoint() async throws -> RestorePoint? {
    guard let connection = try? session.connectToPrimary()?.connection else { return nil }
    let name = "tercet-" + String(UInt64.random(in: 0 ... .max), radix: 16)
    let row = try connection.query(
      """
      SELECT lsn, pg_walfile_name(lsn), (extract(epoch FROM clock_timestamp()) * 1000)::bigint
      FROM pg_create_restore_point($1) AS lsn
      """, [name], within: .seconds(30)
    ).first
    guard let position = row?[0].flatMap({ LSN($0) }), let segment = row?[1],
      let timeline = UInt64(segment.prefix(8), radix: 16), let time = row?[2].flatMap({ Int64($0) })
    else { throw PostgresError.connectionFailed("an answer without a WAL position") }
    try await queue.flush(connection, files: files, pgBackRest: try pgBackRest())
    await check()
    if let reason = finding.hasNoBackup
      ? "the repository has no backup of it" : finding.gap.map({ FailureText($0) }) ?? finding.failure
    {
      throw BackupError(reason)
    }
    guard let ledger, ledger.backup.end <= position, ledger.confirmedSegment ?? "" >= segment,
      ledger.unconfirmed.allSatisfy({ $0 > segment })
    else { return nil }
    return RestorePoint(
      milliseconds: time, record: .init(stanza: stanza, name: name, timeline: timeline, position: position))
  }

  func check() async {
    let began = revision
    let trigger = trigger
    do {
      guard let result = try await inspect() else { return }
      guard began == revision else { return await check() }
      revision += 1
      ledger = result.ledger
      errors = 0
      let isSettled = result.ledger?.unconfirmed.isEmpty == true && result.finding.failure == nil
      last = (trigger, .now + (isSettled ? Self.fullCheckInterval : Self.retryInterval))
      publish(result.finding)
    } catch {
      guard began == revision, !Task.isCancelled else { return }
      last = (trigger, .now + Self.retryInterval)
      errors = errors + 1
      // A server that restarts fails a check or two.
      guard errors >= 3 else { return }
      var stale = finding
      stale.failure = "the archive cannot be checked: \(error)"
      publish(stale)
    }
  }

  private var trigger: Trigger {
    Trigger(
      files: [queue.path, session.data + "/postmaster.pid", session.data + "/pg_tblspc"].map { FileState($0) }
    )
  }

  private func publish(_ new: Finding) {
    let old = finding
    guard new != old else { return }
    published.withLock { $0 = new }
    if let gap = new.gap, old.gap == nil { logger.error("database \(database): \(gap)") }
    changed()
  }

  @Sendable private nonisolated func pgBackRest() throws -> PgBackRest {
    try Task.checkCancellation()
    return try PgBackRest(settings, files, writing: "audit.conf", configuration)
  }

  // MARK: One check

  /// The audit's finding, or nil while the server does not run as the primary.
  private func inspect() async throws -> (finding: Finding, ledger: Ledger?)? {
    guard let primary = try readPrimary() else { return nil }
    // The queue is read before the repository: a segment that is finished and does not wait must be there.
    let waiting = queue.waiting
    let tool = try pgBackRest()
    var known = ledger
    if known.map({ $0.history != primary.history || .now - $0.openedAt >= Self.fullCheckInterval }) ?? true {
      let found = try await readStanza(tool)
      if let last = found?.lastSegment, try isBeyondPrimary(last) {
        return (Finding(foreignSegment: last), nil)
      }
      known = found.flatMap { openLedger(primary.history, in: $0) }
    }
    guard var ledger = known else { return (Finding(hasNoBackup: true), nil) }
    ledger.unconfirmed += (min(ledger.next, primary.segment)..<primary.segment).map(primary.history.name)
    ledger.next = max(ledger.next, primary.segment)
    let due = Set(ledger.unconfirmed).subtracting(waiting)
    let present = try await archived(among: due, in: ledger.directory, tool)
    ledger.unconfirmed.removeAll { present.contains($0) }
    ledger.confirmedSegment =
      (present.filter { $0.count == 24 } + [ledger.confirmedSegment].compactMap(\.self))
      .max()
    var missing = due.subtracting(present).sorted()
    if primary.foreignSetting == nil { try requeue(&missing, &ledger, behind: waiting.count) }
    var finding = Finding(
      gap: Self.describe(missing) ?? tablespaceGap(after: ledger.backup),
      failure: (primary.foreignSetting ?? stall(of: waiting.first)).map { FailureText($0) },
      confirmedSegment: ledger.confirmedSegment)
    if ledger.backup.hasBadPages { finding.backupWithBadPages = ledger.backup.label }
    return (finding, ledger)
  }

  /// `segment` is the first that is not finished. Postgres queues a segment before it publishes that position.
  private func readPrimary() throws -> (history: RecoveryPath, segment: UInt64, foreignSetting: String?)? {
    guard let connection = try session.connectToPrimary()?.connection else { return nil }
    let row = try connection.query(
      """
      SELECT pg_current_wal_flush_lsn(), substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8), bytes_per_wal_segment
      FROM pg_control_init()
      """, within: .seconds(10)
    ).first
    guard let position = row?[0].flatMap({ LSN($0) }),
      let timeline = row?[1].flatMap({ UInt64($0, radix: 16) }),
      let bytes = row?[2].flatMap({ UInt64($0) })
    else { throw PostgresError.connectionFailed("an answer without a WAL position") }
    let text = DurableFile.text(session.data + "/pg_wal/" + RecoveryPath.fileName(of: timeline)) ?? ""
    let history = RecoveryPath(timeline: timeline, text: text, segmentBytes: bytes)
    return (history, position.rawValue / bytes, try foreignSetting(connection))
  }

  /// The effective setting that keeps WAL from Tercet's archive command, with the remedy.
  private func foreignSetting(_ connection: Connection) throws -> String? {
    let expected = files.parameters(of: settings) + [Setting("archive_library", "")]
    for setting in expected {
      // Postgres 14 has no `archive_library`.
      let value = try connection.query("SELECT current_setting($1, true)", [setting.name]).first?[0] ?? ""
      guard value != setting.value else { continue }
      let apply =
        setting.name == "archive_mode" ? "`tercet db restart \(database)`" : "`SELECT pg_reload_conf()`"
      return
        "the server's \(setting.name) is not Tercet's; run `ALTER SYSTEM RESET \(setting.name)` and \(apply)"
    }
    return nil
  }

  private func readStanza(_ tool: PgBackRest) async throws -> BackupCatalog.Stanza? {
    let limit = Duration.seconds(BackupFiles.archiveSeconds)
    let found = try await tool.catalog(within: limit, options: ["--stanza=" + stanza])[stanza]
    if let error = found?.error { throw BackupError(tool.explain(error)) }
    return found
  }

  /// Whether an archived segment is one that the primary has not finished, or of a later timeline. The position is
  /// read after the repository, so it is past everything that this server has archived.
  private func isBeyondPrimary(_ segment: String) throws -> Bool {
    // At a segment's boundary, `pg_walfile_name` names the one before. The insert position is never there.
    let current = try session.connectToPrimary()?.connection.query(
      "SELECT pg_walfile_name(pg_current_wal_insert_lsn())", within: .seconds(10)
    ).first?[0]
    return current.map { segment >= $0 } ?? false
  }

  /// Begins with the newest backup that the primary's WAL continues; nil if there is none.
  private func openLedger(_ history: RecoveryPath, in found: BackupCatalog.Stanza) -> Ledger? {
    guard let backup = found.backups.last(where: { history.includes(timeline: $0.timeline, upTo: $0.end) })
    else { return nil }
    return Ledger(
      history: history, backup: backup, directory: "archive/\(stanza)/\(backup.archive)",
      next: backup.start.rawValue / history.segmentBytes,
      unconfirmed: history.historyFiles(after: backup.timeline))
  }

  /// A segment is stored as `FIRST-16-DIGITS/NAME-CHECKSUM.zst`, a history file under its own name.
  private func archived(among names: Set<String>, in directory: String, _ tool: PgBackRest) async throws
    -> Set<String>
  {
    var present: Set<String> = []
    for path in Set(names.map { $0.count == 24 ? "\(directory)/\($0.prefix(16))" : directory }) {
      let listing = try await withDeadline(.seconds(BackupFiles.archiveSeconds), throwing: tool.silence) {
        try await tool.output(["repo-ls", path])
      }
      for file in listing.split(separator: "\n") where !file.hasSuffix(".tmp") {
        present.insert(String(file.prefix { $0 != "-" }))
      }
    }
    return present.intersection(names)
  }

  /// Takes the files out of `missing` that the archiver is given again. Each gets one such attempt.
  private func requeue(_ missing: inout [String], _ ledger: inout Ledger, behind waiting: Int) throws {
    guard !missing.isEmpty else { return }
    let room = max(0, queue.capacity(settings) - waiting)
    let done = Set(queue.done)
    let owner = try Tools.owner(user: configuration.user)
    let present = missing.filter {
      !ledger.requeued.contains($0) && (done.contains($0) || queue.lacksStatus($0))
    }
    let queued = present.prefix(room).filter {
      done.contains($0) ? queue.requeue($0) : queue.add($0, owner: owner)
    }
    guard let first = queued.first else { return }
    ledger.requeued.formUnion(queued)
    missing.removeAll { queued.contains($0) }
    logger.warning(
      "database \(database): \(queued.count) WAL files from \(first) on were not in the repository; archiving them again"
    )
    if let connection = try session.connectToPrimary()?.connection { try queue.closeSegment(connection) }
  }

  private static func describe(_ missing: [String]) -> String? {
    guard let first = missing.first, let last = missing.last else { return nil }
    return "the repository lacks "
      + (first == last ? "the WAL file \(first)" : "\(missing.count) WAL files from \(first) to \(last)")
  }

  private func tablespaceGap(after backup: BackupCatalog.Backup) -> String? {
    guard backup.predatesTablespace(in: session.data) else { return nil }
    return "a tablespace was created after backup \(backup.label) began"
  }

  private func stall(of oldest: String?) -> String? {
    if oldest != oldestWaiting.name { oldestWaiting = (oldest, .now) }
    guard let oldest, .now - oldestWaiting.since > Self.longestWait else { return nil }
    return "\(oldest) has waited for the archiver for more than 3 minutes; see the Postgres log"
  }
}
