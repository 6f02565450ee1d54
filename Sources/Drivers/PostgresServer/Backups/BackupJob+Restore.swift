internal import Cluster
internal import Glibc
internal import Support

extension BackupJob {
  /// Restores into a directory of its own and replays the WAL there. A drill then checks the data and deletes it.
  func restore() async throws -> BackupOutcome {
    let scratch = ScratchServer(
      token: work.token, configuration: configuration, files: files, owner: pgBackRest.owner)
    // The Raft log may already rely on this data.
    if let message = DurableFile.text(scratch.marker) {
      return success(FailureText(message), scratch.origin, scratch.warnings)
    }
    try scratch.remove()
    do {
      let proof = try await prepareProof()
      let catalog = try await pgBackRest.catalog()
      let (backup, origin) = try await choose(from: catalog)
      var message = try await restore(backup, of: catalog, into: scratch, proof: proof)
      if origin.stanza != pgBackRest.settings.stanza { message += "; from \(origin.history)" }
      try Task.checkCancellation()
      guard work.request.kind == .drill else {
        try scratch.complete(message.encoded, origin)
        return success(message, origin, scratch.warnings)
      }
      try scratch.remove()
      // This was one of the `pointDrills`.
      guard work.request.point == nil else { return success(message, nil, []) }
      // The log has the result too, and the next backup repeats this.
      try? await withDeadline(.seconds(BackupFiles.archiveSeconds)) { try await self.recordDrill(of: backup) }
      let notes = try await drillRestorePoints(after: backup)
      var outcome = success(([message] + notes).joined(separator: "; "), nil, [])
      outcome.label = backup.label
      return outcome
    } catch {
      PgBackRest.kill(naming: pgBackRest.file)
      try? scratch.remove()
      throw error
    }
  }

  /// Restores to each volume's point as a joint restore would. Returns notes for the operator.
  private func drillRestorePoints(after backup: BackupCatalog.Backup) async throws -> [FailureText] {
    var notes: [FailureText] = []
    for (volume, drill) in work.pointDrills {
      let job = try BackupJob(drill, configuration: configuration, audit: nil) { [progress] in
        progress("restore point of \(volume): \($0)")
      }
      do {
        _ = try await job.restore()
      } catch {
        try Task.checkCancellation()
        // The verdict is not `damaged`, because another backup of the database would not help.
        throw BackupError(
          """
          backup \(backup.label) is intact, but the database cannot be restored to match the newest backup of volume \
          \(volume); run `tercet backup create \(volume)` for a new restore point, and then \
          `tercet backup verify \(work.database)`. The restore failed with: \(error)
          """)
      }
      notes.append("reached the restore point of volume \(volume)")
    }
    return notes
  }

  private func success(_ message: FailureText, _ origin: RestoreOrigin?, _ warnings: [String])
    -> BackupOutcome
  {
    var outcome = BackupOutcome(.succeeded, message)
    outcome.warnings = warnings.map { FailureText($0) }
    if work.target == nil { outcome.origin = origin }
    return outcome
  }

  /// Returns the run's message.
  private func restore(
    _ backup: BackupCatalog.Backup, of catalog: BackupCatalog, into scratch: ScratchServer, proof: Proof?
  ) async throws -> FailureText {
    let request = work.request
    let isDrill = work.request.kind == .drill
    let tools = try await configuration.tools(version: Int(backup.version))
    let replay = try await recover(backup, of: catalog, in: scratch, tools)
    let server = replay.server
    let end = try checkEnd(of: replay, in: scratch, catalog[backup.stanza], from: backup, proof: proof)
    let time =
      end.lastCommit.map { "last commit at \($0)" }
      ?? "state of \(utcText(milliseconds: backup.ended * 1_000))"
    var notes: [FailureText] = [FailureText(time), end.warning].compactMap(\.self)
    notes += try checkDatabase(of: scratch, server, lastCommit: end.lastCommit)
    if let note = try scratch.mergeTablespaces(server, progress: progress) { notes.append(FailureText(note)) }
    if isDrill {
      // The drill of the latest state reads the pages.
      if request.point == nil { try await checkAllPages(of: scratch, server, from: backup, tools) }
      return (["backup \(backup.label) restored and checked"] + notes).joined(separator: "; ")
    }
    if backup.hasBadPages { notes.append("the backup has pages with wrong checksums") }
    let adoption = Adoption(work, scratch, server)
    if let copy = request.copy { notes += try adoption.rename(to: copy).map { FailureText($0) } }
    if let target = work.target {
      notes += try adoption.prepare(for: target, progress: progress).map { FailureText($0) }
    }
    progress("stopping the scratch server")
    try await scratch.stop(tools, asCopy: request.copy != nil || work.target != nil)
    return (["backup \(backup.label) restored"] + notes).joined(separator: "; ")
  }

  func restoreFiles(of backup: BackupCatalog.Backup, into scratch: ScratchServer) async throws {
    try scratch.checkRoom(for: backup.databaseBytes)
    try scratch.create()
    let options = [
      "--stanza=" + backup.stanza, "--pg1-path=" + scratch.data, "--set=" + backup.label,
      "--tablespace-map-all=" + scratch.tablespaces,
      // The scratch server chooses the timeline. Without this option, which excludes `--type=none`, pgBackRest 2.55
      // refuses a backup that the latest timeline does not continue.
      "--target-timeline=current",
    ]
    do {
      try await copy("restore", options, title: "restoring the files of \(backup.label)") {
        try scratch.watchRoom()
      }
    } catch let error as BackupError where error.cause.isDamage {
      throw BackupError("backup \(backup.label) is damaged: \(error)", .damaged)
    }
    try scratch.removeRecoverySettings()
  }

}
