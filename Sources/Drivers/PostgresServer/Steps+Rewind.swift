package import Cluster
internal import Logging
internal import Support
internal import Synchronization

extension Steps {
  /// Rewinds a former primary's data to follow its successor. Diverged changes are discarded, and only
  /// changed data is transferred. Returns false if a full copy is needed.
  ///
  /// `pg_rewind` works in place, so the directory is renamed meanwhile and a partial result is never taken
  /// for a database. The diverged WAL is saved first.
  func rewind(
    _ action: DatabaseAction, to upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws -> Bool {
    guard !directory.isEmpty, ServerProcess.running(in: directory.data) == nil else { return false }
    let began = ContinuousClock.now
    let keptBefore = directory.kept
    do {
      let settings = settings(action, role: .standby(upstream: upstream))
      let source = settings.copyConnection(to: upstream) + [("dbname", "postgres")]
      var control = try await identifiedData(action, tools)
      guard directory.mayHoldTail(on: control.timeline) else { return false }
      if !control.state.hasPrefix("shut down") { control = try await recoveredData(tools) }
      // WAL that ends before the fork needs no rewind, so a rewind would not fix this server.
      guard let fork = try await fork(from: control, source), control.checkpoint >= fork else {
        return false
      }
      try checkPrimary(upstream, action)
      let kept = try keepWAL(from: fork, control, action, owner: tools.owner)
      rewinding = Task {
        try await self.rewind(toServer: ServerSettings.connectionText(source), tools)
        try await self.finish(self.directory.rewinding, action, following: upstream, tools)
        try Directory.move(self.directory.rewinding, to: self.directory.data)
      }
      defer { rewinding = nil }
      try await rewinding?.value
      logger.notice(
        "database \(database): rewound to \(fork) in \(ContinuousClock.now - began); its diverged WAL is saved in \(kept)"
      )
      return true
    } catch {
      try ServerProcess.kill(allIn: directory.rewinding)
      try Directory.remove(directory.rewinding)
      // The data still holds that WAL, and each attempt would keep another copy of it.
      for kept in directory.kept where !directory.isEmpty && !keptBefore.contains(kept) {
        try Directory.remove(kept)
      }
      try Task.checkCancellation()
      // An unreachable primary or a full disk is no evidence against a rewind.
      if !directory.isEmpty, (error as? PostgresError)?.isTransient == true { throw error }
      logger.notice("database \(database): its data cannot be rewound and is copied anew: \(error)")
      return false
    }
  }

  /// Runs crash recovery, shuts down, and returns the resulting control data.
  private func recoveredData(_ tools: Tools) async throws -> ControlData {
    try ServerProcess.kill(allIn: directory.data)
    try removeStaleLocks(directory.data)
    // The final checkpoint must keep the WAL back to the last checkpoint that both servers share.
    try await tools.run(
      "postgres", ["--single", "-D", directory.data, "-c", "wal_keep_size=1TB", "template1"],
      in: directory.data)
    return try await tools.controlData(of: directory.data)
  }

  /// The position at which the primary's history left this server's timeline. Nil if it never did, as on the
  /// same timeline, where `pg_rewind` does nothing however much two servers differ. Also nil if the primary
  /// no longer has the WAL from there on, which a rewound server would wait for indefinitely, or if the two differ
  /// before it.
  private func fork(
    from control: ControlData, _ source: [ServerSettings.ConnectionParameter]
  ) async throws -> LSN? {
    let connection = try Connection(source, within: .seconds(10))
    let progress = RareNotice(logger, level: .info)
    // Before the primary's first checkpoint, `pg_rewind` takes it for a server on the old timeline.
    let history = try await waitFor(every: .milliseconds(100), within: .seconds(300)) {
      [database] () -> String? in
      let row = try connection.query(
        """
        SELECT upper(lpad(to_hex(timeline_id), 8, '0')) = present,
          convert_from(pg_read_binary_file('pg_wal/' || present || '.history', 0, 1000000, true), 'UTF8')
        FROM pg_control_checkpoint(), substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) AS present
        """, within: .seconds(10)
      ).first
      if row?[0] == "t" { return row?[1] ?? "" }
      progress.tell("database \(database): the rewind waits for the new primary's first checkpoint")
      return nil
    }
    guard let history else {
      throw PostgresError.timeout("the primary has made no checkpoint since its promotion")
    }
    guard let fork = forkPosition(of: control.timeline, history: history) else { return nil }
    let bytes = control.walSegmentBytes
    let timeline = control.timeline
    let first = segmentName(fork.rawValue / bytes, timeline: timeline, bytes: bytes).dropFirst(8)
    let kept = try connection.query(
      "SELECT max(name) FROM pg_ls_dir('pg_wal', true, false) AS name WHERE substr(name, 9) = '\(first)'")
    guard let theirs = kept.first?[0] else { return nil }
    return try sharesWAL(before: fork, control, with: theirs, connection) ? fork : nil
  }

  /// Data from a snapshot may end before the fork, and its recovery then adds records of its own. `pg_rewind` would take
  /// those for shared. Each record names its predecessor and has a checksum, so the last bytes show the difference.
  private func sharesWAL(
    before fork: LSN, _ control: ControlData, with theirs: String, _ connection: Connection
  ) throws
    -> Bool
  {
    let bytes = control.walSegmentBytes
    let end = Int(fork.rawValue % bytes)
    let start = max(0, end - 512)
    let name = segmentName(fork.rawValue / bytes, timeline: control.timeline, bytes: bytes)
    let own = try DurableFile.read(directory.data + "/pg_wal/" + name).prefix(end).dropFirst(start)
    let rows = try connection.query(
      "SELECT pg_read_binary_file('pg_wal/' || $1, \(start), \(end - start), true) = decode($2, 'hex')",
      [theirs, own.map { String(Int($0) + 256, radix: 16).dropFirst() }.joined()])
    return rows == [["t"]]
  }

  /// Saves the WAL that only this server has, at most its first gigabyte, and returns the directory.
  private func keepWAL(
    from fork: LSN, _ control: ControlData, _ action: DatabaseAction, owner: Owner?
  ) throws -> String {
    let kept = directory.newKept(epoch: action.epoch)
    try Directory.make(kept, mode: 0o700, owner: owner)
    let segments =
      fork.rawValue / control.walSegmentBytes...control.checkpoint.rawValue / control.walSegmentBytes
    for segment in segments.prefix(64) {
      let name = segmentName(segment, timeline: control.timeline, bytes: control.walSegmentBytes)
      try DurableFile.copy(directory.data + "/pg_wal/" + name, to: kept + "/" + name, owner: owner)
    }
    return kept
  }

  /// `pg_rewind` reads this server's WAL back to the last checkpoint before the fork. Any later checkpoint here may
  /// have removed that, but the primary has kept it (`reserveWAL`). So this fetches each missing segment, without the 25
  /// bytes before it and the 2 after it in COPY's binary format. `pg_rewind` removes the temporary file.
  private static let restoreSetting = """
    restore_command = '"$TERCET_PSQL" --no-psqlrc --no-password --quiet --dbname "$TERCET_SOURCE" \
    --command "COPY (SELECT pg_read_binary_file(''pg_wal/%f'')) TO STDOUT (FORMAT binary)" --output tercet.fetched \
    && tail -c +26 tercet.fetched | head -c -2 >tercet.segment && mv tercet.segment pg_wal/%f'

    """

  private func rewind(toServer source: String, _ tools: Tools) async throws {
    let target = directory.rewinding
    let progress = RareNotice(logger, level: .info)
    let hasBegun = Mutex(false)
    var tools = tools
    tools.environment = ["TERCET_PSQL": tools.binaries + "/psql", "TERCET_SOURCE": source]
    try DurableFile.write(Self.restoreSetting, to: directory.rewindSettings)
    let restoring = ["--restore-target-wal", "--config-file", directory.rewindSettings]
    try Directory.move(directory.data, to: target)
    do {
      try await tools.run(
        "pg_rewind", ["--target-pgdata", target, "--source-server", source, "--progress"] + restoring,
        in: target
      ) { line in
        progress.tell(.quoting(line, after: "database \(self.database): copying"))
        if line.contains("need to copy") { hasBegun.withLock { $0 = true } }
      }
      guard let label = DurableFile.text(target + "/backup_label") else {
        throw PostgresError.unreadableData(directory: target, reason: "pg_rewind left it as it was")
      }
      // The primary may have its WAL from the fork on, but not from the checkpoint before it.
      let names = Directory.names(in: target + "/pg_wal")
      guard names.contains(where: { $0.count == 24 && label.contains("\($0.dropFirst(8)))") }) else {
        throw PostgresError.unreadableData(
          directory: target, reason: "the primary no longer has the WAL from the last common checkpoint")
      }
    } catch PostgresError.toolMissing(let path) {
      try Directory.move(target, to: directory.data)
      throw PostgresError.toolMissing(path: path)
    } catch PostgresError.toolFailed(let tool, let status, let message) {
      // `pg_rewind` prints "need to copy" before it changes anything, and its error last. An error without
      // that line means that the data is untouched.
      if message.contains("pg_rewind: error:"), !hasBegun.withLock({ $0 }) {
        try Directory.move(target, to: directory.data)
      }
      throw PostgresError.toolFailed(tool: tool, status: status, message: message)
    }
  }
}

/// The position at which a timeline ends, from a history file with lines like `1<tab>0/3000148<tab>reason`.
package func forkPosition(of timeline: UInt64, history: String) -> LSN? {
  for line in history.split(separator: "\n") {
    let fields = line.split(separator: "\t")
    if fields.count > 1, UInt64(fields[0]) == timeline { return LSN(String(fields[1])) }
  }
  return nil
}

/// The file name of a WAL segment, given its absolute number.
package func segmentName(_ segment: UInt64, timeline: UInt64, bytes: UInt64) -> String {
  let perFile = (1 << 32) / bytes
  return [timeline, segment / perFile, segment % perFile].map(eightDigits).joined()
}

func eightDigits(_ number: UInt64) -> String {
  let digits = String(number, radix: 16, uppercase: true)
  return String(repeating: "0", count: max(0, 8 - digits.count)) + digits
}
