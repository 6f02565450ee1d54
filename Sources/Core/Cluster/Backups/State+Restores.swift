// The parts of a restore that reach beyond its database or its volume.

extension State {
  /// Whether every node's restores read the repository's copy of a primary's unfinished WAL segment.
  public var restoresOpenSegments: Bool { featureLevel >= .restoresOpenSegments }

  /// Whether a task was placed before an in-place restore stopped its stack.
  public func predatesRestore(_ task: TaskID, ofStack stack: String) -> Bool {
    databases.values.contains { $0.stack == stack && mayPredate(task, $0.backups.stoppedAt) }
  }

  /// Whether a restore in place or a copy is under way, which stops all tasks of the stack before it replaces data.
  public func isRestoringInPlace(stack: String) -> Bool {
    databases.values.contains { $0.stack == stack && $0.backups.run?.request.isInPlace ?? false }
      || volumes.values.contains { $0.stack == stack && $0.backups.run?.request.isInPlace ?? false }
  }

  mutating func change(backupsOf name: String, _ change: BackupChange, _ proposal: Proposal) -> Outcome {
    if isRehearsal, case .begin(let request) = change, request.kind == .backup {
      return backups.startOverWithoutBackup(name)
    }
    guard case .finish(let id, let outcome) = change, outcome.verdict == .succeeded,
      let database = databases[name],
      let run = database.backups.run, run.id == id, run.phase == .working, run.request.kind == .restore
    else { return backups.change(backupsOf: name, change, proposal) }
    let time = proposal.wallClockMilliseconds
    guard backups.takeRestoredData(of: database, run, outcome, time: time) else { return .accepted }
    guard run.request.isInPlace else {
      allocateAddresses()
      return .accepted
    }
    stopTasks(ofStack: database.stack, time: time)
    // Both parts of a joint restore are staged now.
    if let volume = backups.volume(joinedBy: run) {
      volumes.update(volume.name) {
        $0.backups.run?.phase = .stopping
        $0.backups.stoppedAt = appliedIndex
      }
      stopHeldServices()
    }
    return .accepted
  }

  /// Ends each run whose partner has ended before the replacement.
  mutating func endBrokenJointRestores(time: Int64) {
    for volume in volumes.values where volume.backups.run != nil {
      guard let outcome = backups.outcome(withoutPartnerOf: volume) else { continue }
      volumes.update(volume.name) { $0.backups.end(outcome, time: time) }
    }
    backups.endRunsWithoutPartner(time: time)
  }

  /// After the rollback of a major upgrade, tasks and caches hold content that the database no longer has.
  mutating func dropNewerContent(of database: String, time: Int64) {
    guard featureLevel >= .restartsAfterRollback, let stack = databases[database]?.stack else { return }
    stopTasks(ofStack: stack, time: time)
    flushCaches(afterRestoring: stack)
  }

  mutating func stopTasks(ofStack stack: String, time: Int64) {
    // Nothing runs in a held stack, and the runs that wait there are meant for the restored data.
    guard !heldStacks.contains(stack) else { return }
    for (name, job) in jobs where name.stack == stack {
      // An update command that has not started stays due: its service may be waiting for it.
      if services.updatedService(of: name) != nil, !job.runs.contains(where: { $0.phase == .running }) {
        continue
      }
      _ = change(job: name, .stop, proposedAt: time)
      jobs.update(name) { $0.forgetEvents() }
    }
    vacate { $0.service.stack == stack }
    setServiceCaches()
  }
}
