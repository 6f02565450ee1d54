internal import Cluster
internal import Glibc
internal import Synchronization

/// One backup, drill or restore. It may have been begun by a process that was killed, and then begins again.
actor BackupJob {
  let work: BackupWork
  let configuration: PostgresServer.Configuration
  let directory: DatabaseDirectory
  let files: BackupFiles
  let pgBackRest: PgBackRest
  /// Nil unless this node has the primary and archives into a stanza.
  let audit: ArchiveAudit?
  let progress: @Sendable (String) -> Void
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// pgBackRest logs each file, and no file is larger than 1 GiB.
  private static let longestSilence = Duration.seconds(1_800)
  /// For statements that copy or scan the restored data.
  static let longestQuery = Duration.seconds(86_400)

  /// This node's own server of the database.
  var live: BackupSession { BackupSession(data: directory.data) }

  init(
    _ work: BackupWork, configuration: PostgresServer.Configuration, audit: ArchiveAudit?,
    progress: @escaping @Sendable (String) -> Void
  )
    throws
  {
    let name = work.specification.name
    guard let settings = work.specification.backup, isValidName(name), isValidName(work.token) else {
      throw BackupError("the run has no valid backup settings")
    }
    self.work = work
    self.configuration = configuration
    self.audit = audit
    self.progress = progress
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: name)
    // A copy keeps its locks, sockets and processes apart from those of its source's own runs.
    var own = BackupFiles(dataDirectory: configuration.dataDirectory, database: work.database)
    own.source = name
    files = own
    pgBackRest = PgBackRest(
      settings: settings, file: own.configuration(ofRun: work.token),
      program: PgBackRest.program(binaries: configuration.binaries),
      owner: try Tools.owner(user: configuration.user),
      environment: BackupSession(data: directory.data).environment,
      isBackground: work.request.kind != .restore)
    executor = QueueExecutor(label: "postgres.backups.\(work.database)")
  }

  func perform() async throws -> BackupOutcome {
    try Task.checkCancellation()
    // An earlier run may still hold pgBackRest's lock.
    PgBackRest.kill(naming: files.runPrefix)
    try files.write(pgBackRest.settings, to: pgBackRest.file, owner: pgBackRest.owner)
    defer { PgBackRest.kill(naming: pgBackRest.file) }
    progress("reading the repository")
    return work.request.kind == .backup ? try await backUp() : try await restore()
  }

  /// Runs a command that copies files. `check` is called twice a second, and ends it by throwing.
  func copy(
    _ command: String, _ options: [String], title: String, check: @escaping @Sendable () throws -> Void
  )
    async throws
  {
    let heard = Heard()
    progress(title)
    try await withThrowingTaskGroup(of: Void.self) { [pgBackRest, progress] group in
      group.addTask {
        try await pgBackRest.run(command, options + ["--log-level-console=detail"]) { line in
          heard.at.withLock { $0 = .now }
          if let percentage = PgBackRest.percentage(in: line) { progress("\(title): \(percentage)%") }
        }
      }
      group.addTask {
        while .now - heard.at.withLock({ $0 }) < Self.longestSilence {
          try await Task.sleep(for: .milliseconds(500))
          try check()
        }
        throw BackupError("pgBackRest's \(command) has made no progress for 30 minutes; check the repository")
      }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  private final class Heard: Sendable {
    let at = Mutex(ContinuousClock.now)
  }
}
