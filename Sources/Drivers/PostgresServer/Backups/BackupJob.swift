internal import Cluster
internal import Glibc
internal import Synchronization

/// One backup, drill or restore. It may have been begun by a process that was killed, and then begins again.
actor BackupJob {
  let work: BackupWork
  let configuration: PostgresServer.Configuration
  let folder: DatabaseFolder
  let files: BackupFiles
  let pgBackRest: PgBackRest
  let progress: @Sendable (String) -> Void
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// pgBackRest logs each file, and no file is larger than 1 GiB.
  private static let longestSilence = Duration.seconds(1_800)

  init(
    _ work: BackupWork, configuration: PostgresServer.Configuration,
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
    self.progress = progress
    folder = DatabaseFolder(dataFolder: configuration.dataFolder, database: name)
    files = BackupFiles(dataFolder: configuration.dataFolder, database: name)
    pgBackRest = PgBackRest(
      settings: settings, file: files.configuration(ofRun: work.token),
      program: PgBackRest.program(binaries: configuration.binaries),
      owner: try Tools.owner(user: configuration.user))
    executor = QueueExecutor(label: "postgres.backups.\(name)")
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

  /// A connection to this node's server if it runs as the primary.
  func connectToPrimary() throws -> (ServerProcess, Connection)? {
    guard let server = ServerProcess.running(in: folder.data), server.status == "ready" else { return nil }
    let connection = try Connection(to: server, within: .seconds(10))
    return try connection.isInRecovery() ? nil : (server, connection)
  }

  /// Commits, ends the current WAL segment and waits until it is archived. A restore to a time needs a later commit.
  func archiveNow(_ connection: Connection) async throws {
    progress("archiving WAL")
    var (failure, failures) = (FileState(files.failure), 0)
    _ = try connection.query("SELECT pg_current_xact_id()", within: .seconds(30))
    let segment = try connection.query("SELECT pg_walfile_name(pg_switch_wal())", within: .seconds(30))
      .first?[0]
    let statuses = folder.data + "/pg_wal/archive_status"
    var (queue, movedAt) = (FileState(statuses), ContinuousClock.now)
    var oldest: String?
    while access("\(statuses)/\(segment ?? "").ready", F_OK) == 0 {
      if FileState(statuses) != queue {
        queue = FileState(statuses)
        let first = Folder.names(in: statuses).first { $0.hasSuffix(".ready") }
        if first != oldest { (oldest, movedAt) = (first, .now) }
      }
      if let latest = FileState(files.failure), latest != failure {
        (failure, failures) = (latest, failures + 1)
      }
      // The first failure may be that of an attempt from before the stanza existed.
      guard failures < 2, .now - movedAt < .seconds(BackupFiles.archiveSeconds + 15) else {
        let reason = DurableFile.text(files.failure).map(pgBackRest.explain) ?? "see the server's log"
        throw BackupError("WAL cannot be archived: \(reason)")
      }
      try await Task.sleep(for: .milliseconds(20))
    }
  }
}

/// Such as `21.9 MB`, in powers of 1024.
func sizeText(_ bytes: UInt64) -> String {
  let (unit, shift) = bytes >= 1 << 30 ? ("GB", 30) : ("MB", 20)
  let tenths = (bytes * 10) >> UInt64(shift)
  return "\(tenths / 10).\(tenths % 10) \(unit)"
}
