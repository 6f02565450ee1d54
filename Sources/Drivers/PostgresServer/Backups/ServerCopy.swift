internal import Cluster
internal import Support

/// A copy of a database without backups, from its server on this node. One with backups is read from its repository:
/// `pg_basebackup` would make its primary archive a backup history file.
actor ServerCopy {
  private let work: BackupWork
  private let target: DatabaseSpecification
  private let configuration: PostgresServer.Configuration
  private let source: DatabaseDirectory
  private let progress: @Sendable (String) -> Void
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(
    _ work: BackupWork, into target: DatabaseSpecification, configuration: PostgresServer.Configuration,
    progress: @escaping @Sendable (String) -> Void
  ) {
    self.work = work
    self.target = target
    self.configuration = configuration
    self.progress = progress
    source = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: work.specification.name)
    executor = QueueExecutor(label: "postgres.backups.\(target.name)")
  }

  func perform() async throws -> BackupOutcome {
    let tools = try await configuration.tools(for: source.data)
    let files = BackupFiles(dataDirectory: configuration.dataDirectory, database: target.name)
    let scratch = ScratchServer(
      token: work.token, configuration: configuration, files: files, owner: tools.owner)
    // The Raft log may already rely on this data.
    if let message = DurableFile.text(scratch.marker) {
      return BackupOutcome(.succeeded, FailureText(message))
    }
    try scratch.remove()
    do {
      try files.makeDirectories(owner: tools.owner)
      try scratch.create()
      try await fetch(into: scratch, tools)
      let server = try await recover(scratch, tools)
      var notes = [try scratch.mergeTablespaces(server, progress: progress)].compactMap(\.self)
      notes += try Adoption(work, scratch, server).prepare(for: target, progress: progress)
      progress("stopping the scratch server")
      try await scratch.stop(tools, asCopy: true)
      let message = (["copied from the server of \(work.specification.name)"] + notes).joined(separator: "; ")
      try scratch.complete(message, nil)
      return BackupOutcome(.succeeded, FailureText(message))
    } catch {
      try? scratch.remove()
      throw error
    }
  }

  private func fetch(into scratch: ScratchServer, _ tools: Tools) async throws {
    let port = work.specification.port
    let local = DatabaseAction.Upstream(address: "127.0.0.1", port: port, standbyName: "")
    let settings = ServerSettings(
      role: .standby(upstream: local), address: configuration.address, port: port, directory: source,
      usesTLS: configuration.tls != nil, parameters: [])
    let mappings = try source.tablespaceMappings(
      of: settings.probeConnection(to: local), in: scratch.tablespaces, owner: tools.owner)
    let connection = ServerSettings.connectionText(settings.copyConnection(to: local))
    progress("copying files")
    try await tools.run(
      "pg_basebackup",
      [
        "--pgdata", scratch.data, "--dbname", connection, "--wal-method", "stream", "--checkpoint", "fast",
        "--progress", "--no-password", "--no-manifest",
      ] + mappings, in: scratch.data
    ) { [progress] line in
      guard let copy = CopyProgress(line), copy.totalBytes > 0 else { return }
      try scratch.checkRoom(for: copy.totalBytes - min(copy.totalBytes, copy.doneBytes))
      progress("copying files: \(min(100, copy.doneBytes * 100 / copy.totalBytes))%")
    }
    // The copy of a standby would wait for its primary.
    try DurableFile.remove(scratch.data + "/standby.signal")
  }

  private func recover(_ scratch: ScratchServer, _ tools: Tools) async throws -> ServerProcess {
    progress("replaying WAL")
    let recorded = try await tools.controlData(of: scratch.data).limits
    let limits = ["max_prepared_transactions", "max_locks_per_transaction"].compactMap { name in
      recorded[name].map { Setting(name, String($0)) }
    }
    try await scratch.start(for: work, limits: limits, to: .endOfWAL, fetchingWith: "false", tools)
    try await waitUntil(every: .milliseconds(20)) {
      ServerProcess.running(in: scratch.data).map { $0.status == "ready" } ?? true
    }
    guard let server = scratch.session.readyServer else {
      throw BackupError(
        "the copy does not start: \(quoting: scratch.lastLogged(after: "FATAL:  ") ?? "its server was ended")"
      )
    }
    return server
  }
}
