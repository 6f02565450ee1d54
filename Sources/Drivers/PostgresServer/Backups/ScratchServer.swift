internal import Cluster
internal import Glibc
internal import Support

/// Restored data in `.restore-TOKEN` beside the databases' directories, and the private server that replays its WAL.
/// That server has no TCP port, archives nothing and starts no background workers, which might act on other systems.
struct ScratchServer: Sendable {
  static let prefix = ".restore-"
  /// A restore leaves at least this much free for the live servers on the disk.
  private static let reservedBytes: UInt64 = 256 << 20

  private let token: String
  private let node: String
  private let dataDirectory: String
  private let socketDirectory: String
  let owner: Owner?

  init(token: String, configuration: PostgresServer.Configuration, files: BackupFiles, owner: Owner?) {
    self.token = token
    self.owner = owner
    (node, dataDirectory) = (configuration.node, configuration.dataDirectory)
    socketDirectory = files.state
  }

  private var path: String { dataDirectory + "/" + Self.prefix + token }
  var data: String { path + "/data" }
  var tablespaces: String { path + "/tablespaces" }
  var tablespaceLinks: String { data + "/pg_tblspc" }
  var session: BackupSession { BackupSession(data: data) }
  /// Written last; it holds the run's message.
  var marker: String { path + "/complete" }
  private var log: String { path + "/log" }

  /// Nil for data that an earlier release restored.
  var origin: RestoreOrigin? {
    let lines = (DurableFile.text(path + "/origin") ?? "").split(
      separator: "\n", omittingEmptySubsequences: false)
    guard lines.count == 3 else { return nil }
    return RestoreOrigin(cluster: String(lines[0]), stanza: String(lines[1]), label: String(lines[2]))
  }

  var warnings: [String] {
    (DurableFile.text(path + "/warnings") ?? "").split(separator: "\n").map(String.init)
  }

  /// Adds a line to the outcome of the run, also if another process reports that.
  func warn(_ line: String) throws {
    try DurableFile.write((warnings + [line]).joined(separator: "\n"), to: path + "/warnings")
  }

  func complete(_ message: String, _ origin: RestoreOrigin?) throws {
    if let origin {
      try DurableFile.write("\(origin.cluster)\n\(origin.stanza)\n\(origin.label)", to: path + "/origin")
    }
    try DurableFile.write(message, to: marker)
  }

  func create() throws {
    try Directory.make(path, mode: 0o755, owner: nil)
    for directory in [data, tablespaces] { try Directory.make(directory, mode: 0o700, owner: owner) }
  }

  func checkRoom(for bytes: UInt64) throws {
    let needed = bytes + Self.reservedBytes
    if let free = Directory.freeBytes(of: dataDirectory), free < needed {
      throw BackupError(
        "\(sizeText(needed)) are needed in \(dataDirectory) on \(node), and \(sizeText(free)) are free")
    }
  }

  func watchRoom() throws {
    guard let free = Directory.freeBytes(of: dataDirectory), free < Self.reservedBytes else { return }
    throw BackupError("the disk of \(dataDirectory) on \(node) is nearly full; make room")
  }

  func remove() throws { try Self.remove(token: token, in: dataDirectory) }

  static func remove(token: String, in dataDirectory: String) throws {
    let path = dataDirectory + "/" + prefix + token
    guard Directory.exists(path) else { return }
    try DurableFile.remove(path + "/complete")
    // A killed server would leave its System V segment behind.
    ServerProcess.running(in: path + "/data")?.signal(SIGQUIT)
    _ = blockUntil(every: .milliseconds(10), within: .seconds(2)) {
      ServerProcess.running(in: path + "/data") == nil
    }
    try ServerProcess.kill(allIn: path + "/data")
    try Directory.remove(path)
  }

  /// Postgres aborts recovery on a status above 125. It would take any other error for the end of the WAL.
  ///
  /// - Parameters:
  ///   - pgBackRest: the program with its options.
  ///   - directory: has the WAL files that the repository lacks.
  static func restoreCommand(_ pgBackRest: [String], then directory: String?) -> String {
    func quoted(_ word: String) -> String { shellQuoted(word).replacing("%", with: "%%") }
    let missing = directory.map { "cp \(quoted($0))/%f %p 2>/dev/null" } ?? "exit 1"
    return pgBackRest.map(quoted).joined(separator: " ")
      + " archive-get %f %p || { [ $? = 1 ] || exit 126; \(missing); }"
  }

  /// Returns when the replay has begun, or the server has ended.
  ///
  /// - Parameters:
  ///   - position: replaces the run's target.
  ///   - fetch: Postgres' `restore_command`.
  func start(
    for work: BackupWork, limits: [Setting], stoppingBefore position: LSN? = nil,
    fetchingWith fetch: String,
    _ tools: Tools
  ) async throws {
    var settings = [
      ("restore_command", fetch), ("recovery_target_action", "promote"), ("hot_standby", "off"),
      ("listen_addresses", ""), ("unix_socket_directories", socketDirectory), ("archive_mode", "off"),
      ("wal_level", "replica"), ("wal_log_hints", "on"), ("max_worker_processes", "0"),
      ("max_logical_replication_workers", "0"), ("autovacuum", "off"), ("lc_messages", "C"),
      ("timezone", "UTC"),
      ("log_timezone", "UTC"), ("fsync", work.request.kind == .drill ? "off" : "on"),
    ]
    settings += limits.map { ($0.name, $0.value) }
    for name in ["shared_preload_libraries", "track_commit_timestamp"] {
      if let value = work.specification.parameters[name] { settings.append((name, value)) }
    }
    if let position {
      settings += [("recovery_target_lsn", position.description), ("recovery_target_inclusive", "off")]
    } else if let record = work.request.point?.record {
      // A failover may have left the point behind.
      settings += [
        ("recovery_target_name", record.name), ("recovery_target_timeline", String(record.timeline)),
      ]
    } else if let time = work.request.targetMilliseconds {
      settings.append(("recovery_target_time", utcText(milliseconds: time)))
    } else if work.request.stopsAtBackup {
      settings += [("recovery_target", "immediate"), ("recovery_target_timeline", "current")]
    }
    let text = settings.map { "\($0) = '\($1.replacing("\\", with: "\\\\").replacing("'", with: "''"))'\n" }
      .joined()
    // `ALTER SYSTEM` settings would override these.
    if FileState(overrides) != nil { try Directory.move(overrides, to: keptOverrides) }
    // Only the servers' user can open the socket.
    let contents = [
      ("postgresql.conf", text), ("pg_hba.conf", "local all all trust\n"), ("recovery.signal", ""),
    ]
    for (name, content) in contents {
      try DurableFile.write(content, to: data + "/" + name, mode: 0o600, owner: owner)
    }
    // Replaying `CREATE TABLESPACE` would link the live server's directory and write into it. Now it ends the replay.
    try Directory.make(tablespaceLinks, mode: 0o500, owner: owner)
    try DurableFile.write("", to: log, mode: 0o600, owner: owner)
    for name in Directory.names(in: socketDirectory) where name.hasPrefix(".s.PGSQL.") {
      unlink(socketDirectory + "/" + name)
    }
    do {
      try await tools.run(
        "pg_ctl", ["start", "--silent", "--wait", "--timeout", "86400", "--pgdata", data, "--log", log],
        in: data)
    } catch PostgresError.toolFailed {
      // The caller finds the reason in the log.
    }
  }

  /// The position of the `CREATE TABLESPACE` that ended the replay.
  var refusedTablespace: LSN? {
    guard let context = lastLogged(after: "CONTEXT:  WAL redo at "),
      context.contains(" for Tablespace/CREATE")
    else { return nil }
    return LSN(String(context.prefix { $0 != " " }))
  }

  /// Whether the WAL ended before the target. Postgres has no exit code for that.
  var hasMissedTarget: Bool { lastLogged(after: "recovery ended before configured recovery target") != nil }

  func allowTablespaceChanges() throws { try Directory.make(tablespaceLinks, mode: 0o700, owner: owner) }

  private var overrides: String { data + "/postgresql.auto.conf" }
  private var keptOverrides: String { path + "/postgresql.auto.conf" }

  /// Shuts down cleanly, so that the data is on disk.
  ///
  /// - Parameter asCopy: keeps of `ALTER SYSTEM` only what the data may need to start. The rest could make the copy
  ///   archive into its source's archive, or start background workers.
  func stop(_ tools: Tools, asCopy: Bool) async throws {
    try await tools.run(
      "pg_ctl", ["stop", "--silent", "--mode", "fast", "--timeout", "3600", "--pgdata", data], in: "/")
    guard FileState(keptOverrides) != nil else { return }
    guard asCopy else { return try Directory.move(keptOverrides, to: overrides) }
    let needed = [
      "max_connections", "max_locks_per_transaction", "max_prepared_transactions", "shared_preload_libraries",
    ]
    let lines = (DurableFile.text(keptOverrides) ?? "").split(separator: "\n").filter { line in
      needed.contains { line.hasPrefix($0 + " ") }
    }
    try DurableFile.write(lines.map { "\($0)\n" }.joined(), to: overrides, mode: 0o600, owner: owner)
  }

  /// The text that follows the last occurrence of `text` on its line, near the end of the Postgres log.
  func lastLogged(after text: String) -> String? {
    let file = open(log, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
    guard file >= 0 else { return nil }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: 8_192)
    let count = pread(file, &bytes, bytes.count, max(0, lseek(file, 0, SEEK_END) - bytes.count))
    for line in String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).split(separator: "\n").reversed()
    {
      if let range = line.firstRange(of: text) { return String(line[range.upperBound...]) }
    }
    return nil
  }
}
