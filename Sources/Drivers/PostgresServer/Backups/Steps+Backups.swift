internal import Cluster
internal import Glibc
internal import Logging
internal import Support

// The backup-related parts of a live server's steps. None touches the repository, so none can hang on it.

extension Steps {
  private var backupFiles: BackupFiles {
    BackupFiles(dataDirectory: configuration.dataDirectory, database: database)
  }

  /// The parameters with those that archive WAL.
  func withArchiving(_ parameters: [Setting], for action: DatabaseAction) -> [Setting] {
    guard let settings = action.specification.backup else {
      // After `backup:` is removed, archiving stays on until a restart, and without a command it would keep all WAL.
      let own = ["/bin/true", "/bin/sh " + backupFiles.script].map { "\narchive_command = '" + $0 }
      guard !parameters.contains(where: { BackupSettings.managedParameters.contains($0.name) }),
        let present = DurableFile.text(directory.data + "/tercet.conf"),
        own.contains(where: { present.contains($0) })
      else { return parameters }
      return parameters + [Setting("archive_command", "/bin/true")]
    }
    // Each timeout sends the standby a whole segment. The `OpenSegment` has the commits in between.
    let timeout =
      parameters["archive_timeout"] == nil && settings.stanza != nil
      ? [Setting("archive_timeout", action.reliesOnOpenSegment ? "30min" : "60s")] : []
    return parameters.filter { !BackupSettings.managedParameters.contains($0.name) }
      + backupFiles.parameters(of: settings) + timeout
  }

  /// A failure must not keep the server from starting or being promoted. Its archive command then fails in turn.
  func writeArchiver(_ specification: DatabaseSpecification, owner: Owner?) {
    guard let settings = specification.backup else { return }
    do {
      guard settings.stanza != nil else {
        forgetArchiveResults()
        return
      }
      try backupFiles.writeArchiver(
        settings, program: PgBackRest.program(binaries: configuration.binaries), owner: owner)
    } catch {
      logger.error("database \(database): WAL cannot be archived: \(error)")
    }
  }

  private func forgetArchiveResults() {
    for file in [backupFiles.failure, backupFiles.gap, backupFiles.conflict] { unlink(file) }
  }

  /// Saves the WAL that a stopped primary has not archived, before its data follows or is replaced. A failure must not
  /// keep the database from getting a secondary; the new primary reports the gap.
  ///
  /// - Parameter control: that of data which was shut down cleanly and needs no rewind.
  func spoolWAL(cleanlyStopped control: ControlData? = nil, owner: Owner?) {
    let needed = control.map {
      segmentName(
        $0.checkpoint.rawValue / $0.walSegmentBytes, timeline: $0.timeline, bytes: $0.walSegmentBytes)
    }
    do {
      let count = try ArchiveSpool(directory: directory, files: backupFiles).fill(
        keepingFrom: needed ?? "", owner: owner)
      if count > 0 {
        logger.notice("database \(database): \(count) WAL segments still wait for the repository")
      }
    } catch {
      logger.error("database \(database): the WAL that waits for the repository cannot be kept: \(error)")
    }
  }

  /// A standby marks all WAL as archived, although its primary may not have got to it. Before a promotion up to 64 of
  /// the newest segments are queued again; pgBackRest skips those that the repository has.
  func requeueWAL(_ specification: DatabaseSpecification) {
    guard let settings = specification.backup, settings.stanza != nil, directory.isMarkedAsStandby else {
      return
    }
    forgetArchiveResults()
    // Without it the archiver merely starts at once.
    try? DurableFile.write("", to: backupFiles.promotion)
    let queue = ArchiveQueue(data: directory.data)
    queue.removeOrphans()
    let done = queue.done
    for name in done.filter({ $0.count == 24 }).suffix(queue.capacity(settings))
      + done.filter({ $0.hasSuffix(".history") }).suffix(8)
    {
      queue.requeue(name)
    }
  }

  /// Before its data is moved away, a primary gets 10 s to archive its last commits, so that they can be
  /// restored.
  func archiveLastCommits() async {
    guard access(backupFiles.script, F_OK) == 0, let server = ServerProcess.running(in: directory.data),
      let row = try? Connection(to: server).query(
        "SELECT pg_walfile_name(pg_switch_wal()) WHERE NOT pg_is_in_recovery()", within: .seconds(2)
      ).first, let segment = row[0]
    else { return }
    _ = try? await waitUntil(every: .milliseconds(20), within: .seconds(10)) {
      access("\(directory.data)/pg_wal/archive_status/\(segment).ready", F_OK) != 0
    }
  }

  /// A stopping server waits for its archiver, which gives up when its command is killed. The WAL stays queued.
  func interruptArchiving() {
    if access(backupFiles.script, F_OK) == 0 { PgBackRest.kill(naming: backupFiles.script) }
  }

  /// Moves restored data into place, instead of creating an empty database.
  func adoptRestoredData(_ token: String, _ action: DatabaseAction, _ tools: Tools) throws {
    let scratch = ScratchServer(
      token: token, configuration: configuration, files: backupFiles, owner: tools.owner)
    guard isValidName(token), FileState(scratch.marker) != nil, Directory.exists(scratch.data) else {
      throw BackupError(
        "the restored data in \(scratch.data) is gone; restore again with --node \(configuration.node)")
    }
    settingsRecord.password = nil
    hasUnknownPassword = true
    try configure(scratch.data, for: action, role: .primary(synchronousStandby: nil), owner: tools.owner)
    try DurableFile.write(
      "\(action.epoch)\n", to: scratch.data + "/tercet.initialized", mode: 0o600, owner: tools.owner)
    if Directory.exists(directory.data) { try Directory.remove(directory.data) }
    try Directory.move(scratch.data, to: directory.data)
    logger.notice("database \(database): starts from restored data")
  }
}
