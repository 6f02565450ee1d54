package import Cluster
internal import Logging
internal import Support
internal import Synchronization

extension Steps {
  /// Turns a former primary's data into its successor's: what it alone had goes, and only what has changed since comes
  /// over the network. False when it has to be copied whole.
  ///
  /// `pg_rewind` changes the data where it lies. It has another name meanwhile, so that half of it is never taken for a
  /// database; the log that goes is kept aside before.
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
      // A log that ends before the fork needs no rewind, and still its server does not follow.
      guard let fork = try await fork(from: control, source), control.checkpoint >= fork else {
        return false
      }
      let kept = try keepLog(from: fork, control, action, owner: tools.owner)
      rewinding = Task {
        try await self.rewind(toServer: ServerSettings.connectionText(source), tools)
        try await self.finish(self.directory.rewinding, action, following: upstream, tools)
        try Directory.move(self.directory.rewinding, to: self.directory.data)
      }
      defer { rewinding = nil }
      try await rewinding?.value
      logger.notice(
        "database \(database): rewound to \(fork) in \(ContinuousClock.now - began); the log of what only this server had is in \(kept)"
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

  /// Replays the log of a server that crashed, and shuts down; returns the state after that.
  private func recoveredData(_ tools: Tools) async throws -> ControlData {
    try ServerProcess.kill(allIn: directory.data)
    try removeStaleLocks(directory.data)
    // The checkpoint at its end must not remove the log back to the last one that both servers had.
    try await tools.run(
      "postgres", ["--single", "-D", directory.data, "-c", "wal_keep_size=1TB", "template1"],
      in: directory.data)
    return try await tools.controlData(of: directory.data)
  }

  /// Where the primary's history left this server's timeline; nil when it never did, as on the same timeline, where
  /// `pg_rewind` finds nothing to do however much two servers differ. Nil as well when the primary has not kept its log
  /// since: a server that is rewound all the same waits for it for ever.
  private func fork(
    from control: ControlData, _ source: [ServerSettings.ConnectionParameter]
  ) async throws -> LSN? {
    let connection = try Connection(source, within: .seconds(10))
    let deadline = ContinuousClock.now + .seconds(300)
    while true {
      let row = try connection.query(
        """
        SELECT upper(lpad(to_hex(timeline_id), 8, '0')) = present,
          convert_from(pg_read_binary_file('pg_wal/' || present || '.history', 0, 1000000, true), 'UTF8')
        FROM pg_control_checkpoint(), substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) AS present
        """, within: .seconds(10)
      ).first
      // Before its first checkpoint, `pg_rewind` takes it for a server of the old timeline.
      if row?[0] == "t" {
        guard let fork = forkPosition(of: control.timeline, history: row?[1] ?? "") else { return nil }
        let (bytes, timeline) = (control.walSegmentBytes, control.timeline)
        let first = segmentName(fork.rawValue / bytes, timeline: timeline, bytes: bytes).dropFirst(8)
        let kept = try connection.query(
          "SELECT FROM pg_ls_dir('pg_wal', true, false) AS name WHERE substr(name, 9) = '\(first)'")
        return kept.isEmpty ? nil : fork
      }
      guard ContinuousClock.now < deadline else {
        throw PostgresError.timeout("the primary has made no checkpoint since its promotion")
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Copies the log that only this server has, at most its first gigabyte; returns the directory.
  private func keepLog(
    from fork: LSN, _ control: ControlData, _ action: DatabaseAction, owner: Owner?
  ) throws -> String {
    let kept = directory.newKept(epoch: action.epoch)
    try Directory.make(kept, mode: 0o700, owner: owner)
    let segments =
      fork.rawValue / control.walSegmentBytes...control.checkpoint.rawValue / control.walSegmentBytes
    for segment in segments.prefix(64) {
      let name = segmentName(segment, timeline: control.timeline, bytes: control.walSegmentBytes)
      let content = try DurableFile.read(directory.data + "/pg_wal/" + name)
      try DurableFile.write(content, to: kept + "/" + name, mode: 0o600, owner: owner)
    }
    return kept
  }

  private func rewind(toServer source: String, _ tools: Tools) async throws {
    let target = directory.rewinding
    let progress = RareNotice(logger, level: .info)
    let hasBegun = Mutex(false)
    try Directory.move(directory.data, to: target)
    do {
      try await tools.run(
        "pg_rewind", ["--target-pgdata", target, "--source-server", source, "--progress"], in: target
      ) { line in
        progress.tell("database \(self.database): copying: \(line)")
        if line.contains("need to copy") { hasBegun.withLock { $0 = true } }
      }
      guard let label = DurableFile.text(target + "/backup_label") else {
        throw PostgresError.unreadableData(directory: target, reason: "pg_rewind left it as it was")
      }
      // The primary may have kept its log since the fork, and not since the checkpoint before.
      let names = Directory.names(in: target + "/pg_wal")
      guard names.contains(where: { $0.count == 24 && label.contains("\($0.dropFirst(8)))") }) else {
        throw PostgresError.unreadableData(
          directory: target, reason: "the primary has not kept its log so long")
      }
    } catch PostgresError.toolMissing(let path) {
      try Directory.move(target, to: directory.data)
      throw PostgresError.toolMissing(path: path)
    } catch PostgresError.toolFailed(let tool, let status, let message) {
      // It tells before it changes anything, and at last why it failed: whoever has heard that has heard all.
      if message.contains("pg_rewind: error:"), !hasBegun.withLock({ $0 }) {
        try Directory.move(target, to: directory.data)
      }
      throw PostgresError.toolFailed(tool: tool, status: status, message: message)
    }
  }
}

/// Where a history file of Postgres says that a timeline was left: `1<tab>0/3000148<tab>reason` in each line.
package func forkPosition(of timeline: UInt64, history: String) -> LSN? {
  for line in history.split(separator: "\n") {
    let fields = line.split(separator: "\t")
    if fields.count > 1, UInt64(fields[0]) == timeline { return LSN(String(fields[1])) }
  }
  return nil
}

/// The name of a file of the log, by its number from the log's beginning.
package func segmentName(_ segment: UInt64, timeline: UInt64, bytes: UInt64) -> String {
  let perFile = (1 << 32) / bytes
  return [timeline, segment / perFile, segment % perFile].map(eightDigits).joined()
}

func eightDigits(_ number: UInt64) -> String {
  let digits = String(number, radix: 16, uppercase: true)
  return String(repeating: "0", count: max(0, 8 - digits.count)) + digits
}

extension Tools {
  /// The number of some data's timeline, and where each before it ended: two servers that were promoted apart may have
  /// timelines of one number. Nil when it cannot be told.
  func history(of directory: String) async -> String? {
    guard let timeline = try? await controlData(of: directory).timeline else { return nil }
    // The first has none.
    let file = directory + "/pg_wal/" + eightDigits(timeline) + ".history"
    guard let text = timeline == 1 ? "" : DurableFile.text(file) else { return nil }
    return "\(timeline)\n\(text)"
  }
}
