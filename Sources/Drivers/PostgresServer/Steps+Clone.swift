internal import Cluster
internal import Logging
internal import Support

extension Steps {
  /// Replaces this node's data with the primary's, by a rewind or a full copy.
  func clone(_ action: DatabaseAction, from upstream: DatabaseAction.Upstream, _ tools: Tools) async throws {
    try check(standbyName: upstream.standbyName)
    // Refuses a running primary before anything is copied over the network.
    let server = try await startedStandby()
    let isRequested = action.request.map { $0 != directory.completedRequest } ?? false
    if !isRequested, isFreshCopy(for: upstream, action) { return try directory.record(copyIn: action.epoch) }
    // A standby that is not ready serves no clients, and would keep taking the copy's slot.
    if let server, server.status != "ready" { try await stop() }
    for partial in [directory.cloning, directory.rewinding] {
      try ServerProcess.kill(allIn: partial)
      try Directory.remove(partial)
    }
    spoolWAL(owner: tools.owner)
    // The certificates are needed to connect.
    try copyCertificates(owner: tools.owner)
    reportEdits()
    let own = LocalFiles(in: directory.data)
    // A rewind that fails may have taken the data too.
    defer { reportLosses(of: own, in: directory.data) }
    if action.keepsFormerData || isRequested {
      try await copy(action, from: upstream, tools)
    } else {
      try await rewindOrCopy(action, from: upstream, tools)
    }
    try directory.record(copyIn: action.epoch)
    if let request = action.request { try directory.record(completedRequest: request) }
  }

  /// Tries the quicker way first.
  private func rewindOrCopy(
    _ action: DatabaseAction, from upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws {
    if await isCopyQuicker(action, from: upstream, tools) {
      logger.notice("database \(database): a full copy is quicker than a rewind through this much WAL")
      do {
        return try await copy(action, from: upstream, keepingSlot: true, tools)
      } catch PostgresError.toolFailed("pg_basebackup", _, let message) {
        // One corrupt page on the primary fails every copy, but not a rewind.
        try Task.checkCancellation()
        logger.notice(
          .quoting(message, after: "database \(database): the copy has failed, so a rewind is tried"))
      }
    }
    if try await rewind(action, to: upstream, tools) { return }
    try await copy(action, from: upstream, tools)
  }

  /// Whether a copy is quicker than a rewind. False for data that is not a stopped former primary's, and if
  /// the primary gives no estimate.
  private func isCopyQuicker(
    _ action: DatabaseAction, from upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async -> Bool {
    let source = settings(action, role: .standby(upstream: upstream)).probeConnection(to: upstream)
    guard ServerProcess.running(in: directory.data) == nil,
      let control = try? await identifiedData(action, tools), directory.mayHoldTail(on: control.timeline),
      let primary = try? Connection(source + [("dbname", "postgres")], within: .seconds(2)),
      let estimate = try? RejoinEstimate(asking: primary)
    else { return false }
    let databases = Directory.names(in: configuration.dataDirectory).count { isValidName($0) }
    return estimate.favoursCopy(freeBytes: Directory.freeBytes(of: directory.path) ?? 0, sharedBy: databases)
  }

  /// Copies the primary's data into a separate directory. It replaces the old data once it has proven itself.
  ///
  /// - Parameter keepingSlot: the old data may still be rewound, and needs the WAL that its slot keeps.
  private func copy(
    _ action: DatabaseAction, from upstream: DatabaseAction.Upstream, keepingSlot: Bool = false,
    _ tools: Tools
  ) async throws {
    // A copy advances its slot. The old data also needs the slot where it is, should a request be cancelled.
    let usesSlot = !keepingSlot && (action.request == nil || directory.isEmpty)
    let target = directory.cloning
    var old = try await value(ofOldData: action, beside: upstream, tools)
    // Free space first by removing the kept data that the old data will supersede.
    if old == .tail { try directory.removeKept(butNewest: 0) }
    try directory.removeUnusedTablespaces()
    try Directory.make(target, mode: 0o700, owner: tools.owner)
    do {
      try await fetch(action, from: upstream, to: target, usingSlot: usesSlot, tools)
      try await finish(target, action, following: upstream, tools)
      // The standby served its old data during the copy.
      if try await startedStandby() != nil { try await stop() }
      if directory.holdsAnyData, try await !passesProbe(target, action, following: upstream, tools) {
        old = .commits
      }
      try Task.checkCancellation()
    } catch {
      // `pg_basebackup` has a second process, which briefly outlives it and would still write here.
      try ServerProcess.kill(allIn: target)
      // The next attempt starts over, so free the space now.
      try? Directory.remove(target)
      try? directory.removeUnusedTablespaces()
      throw error
    }
    try ServerProcess.kill(allIn: directory.data)
    try directory.adopt(target, replacing: old, epoch: action.epoch)
    try directory.removeUnusedTablespaces()
    logger.info("database \(database): cloned from \(upstream.address):\(upstream.port)")
  }

  /// A standby's data that is ahead of its source is kept too, whatever the log knows of it.
  private func value(
    ofOldData action: DatabaseAction, beside upstream: DatabaseAction.Upstream, _ tools: Tools
  )
    async throws -> DatabaseDirectory.OldData
  {
    guard !directory.isEmpty else { return .redundant }
    if action.keepsFormerData { return .commits }
    // The data may be of another major version, or unreadable.
    let ownTools = (try? await configuration.tools(for: directory.data)) ?? tools
    let control = try? await ownTools.controlData(of: directory.data)
    if directory.mayHoldTail(on: control?.timeline) { return .tail }
    guard let control, control.systemIdentifier == action.systemIdentifier,
      let end = try await ownTools.endOfWAL(in: directory.data, control)
    else { return .redundant }
    let own = WALHistory(
      timeline: end.timeline, end: end.lsn, file: WALFiles(in: directory.data).history(of: end.timeline))
    return own.leads(to: try history(of: upstream, action), wasPrimary: false) ? .redundant : .commits
  }

  /// Whether the data is a copy for this standby that no server has run on in its place yet, which means that the step is
  /// already done.
  private func isFreshCopy(for upstream: DatabaseAction.Upstream, _ action: DatabaseAction) -> Bool {
    // A copy that a server failed to start from is made again.
    guard directory.isMarkedAsStandby, DurableFile.text(directory.data + "/postmaster.opts") == nil else {
      return false
    }
    let expected = try? settings(action, role: .standby(upstream: upstream)).text()
    return expected != nil
      && DurableFile.text(directory.data + "/tercet.conf").map { Seal.body(of: $0) ?? $0 } == expected
  }

  private func fetch(
    _ action: DatabaseAction, from upstream: DatabaseAction.Upstream, to target: String, usingSlot: Bool,
    _ tools: Tools
  ) async throws {
    let settings = settings(action, role: .standby(upstream: upstream))
    let source = ServerSettings.connectionText(settings.copyConnection(to: upstream))
    let slot = usingSlot ? ["--slot", slotName(for: upstream.standbyName)] : []
    let mappings = try directory.tablespaceMappings(
      of: settings.probeConnection(to: upstream), owner: tools.owner)
    let progress = RareNotice(logger, level: .info)
    try await tools.run(
      "pg_basebackup",
      [
        "--pgdata", target, "--dbname", source, "--wal-method", "stream", "--checkpoint", "fast",
        "--progress",
        "--no-password",
      ] + slot + mappings, in: target
    ) { line in
      progress.tell(.quoting(line, after: "database \(self.database): copying"))
      try self.checkRoom(for: line, in: target)
    }
  }

  /// Aborts a copy that will not fit, before it fills the disk for every server on it.
  private nonisolated func checkRoom(for progress: String, in target: String) throws {
    guard let copy = CopyProgress(progress), let free = Directory.freeBytes(of: target) else { return }
    // Allow for the WAL that the primary writes during the rest of the copy.
    let left = copy.totalBytes - min(copy.totalBytes, copy.doneBytes)
    let needed = left + left / 20
    guard needed > free else { return }
    throw PostgresError.diskTooSmall(
      directory: directory.path, needed: needed, free: free, old: [directory.data] + directory.kept)
  }

  /// Configures data that came from the primary as a standby.
  func finish(
    _ target: String, _ action: DatabaseAction, following upstream: DatabaseAction.Upstream, _ tools: Tools
  ) async throws {
    let found = try await configuration.tools(for: target).controlData(of: target).systemIdentifier
    if let expected = action.systemIdentifier, expected != found {
      throw PostgresError.foreignData(directory: target, expected: expected, found: found)
    }
    try configure(target, for: action, role: .standby(upstream: upstream), owner: tools.owner)
    for name in ["tercet.initialized", "postmaster.opts"] { try DurableFile.remove(target + "/" + name) }
    try DurableFile.write("", to: target + "/standby.signal", mode: 0o600, owner: tools.owner)
  }
}

/// A progress line of `pg_basebackup`: `4711/81234 kB (5%), 0/1 tablespace`.
package struct CopyProgress: Hashable, Sendable {
  package var doneBytes: UInt64
  package var totalBytes: UInt64

  package init?(_ line: String) {
    let numbers = line.split { !$0.isNumber }.compactMap { UInt64($0) }
    guard line.contains(" kB ("), numbers.count > 1 else { return nil }
    doneBytes = numbers[0] * 1024
    totalBytes = numbers[1] * 1024
  }
}
