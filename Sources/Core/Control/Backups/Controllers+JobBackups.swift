import Cluster

extension Controllers {
  /// Why a job's run must wait for a backup or a restore; nil if it need not. It begins the backup that the run needs.
  func backupHold(of run: JobRun, _ plan: JobPlan, _ pass: inout ControllerPass) -> FailureText? {
    let input = plan.input
    if input.state.backups.isStoppedForRestore(stack: plan.name.stack) {
      return "its stack is stopped for a restore"
    }
    if let reason = input.state.storage.volumeHold(on: plan.name) { return FailureText(reason) }
    guard let name = plan.service.specification.labels[Service.backupFirstLabel] else { return nil }
    let request = BackupChange.begin(BackupRequest(.backup))
    let backups: Backups
    let (kind, begin, isReady): (String, Intent, Bool)
    if let database = input.state.databases[name], database.specification.backup != nil {
      backups = database.backups
      kind = "database"
      begin = .backup(name, request)
      isReady = readyPrimary(of: database, input) != nil
    } else if let volume = input.state.volumes[name], volume.specification.backup != nil {
      if input.state.storage.isNew(volume) || plan.precedesFirstVersion(writing: volume) { return nil }
      backups = volume.backups
      kind = "volume"
      begin = .volume(.backup(name, request))
      isReady = readyHolder(of: volume, input) != nil
    } else if name.utf8.contains(UInt8(ascii: "/")) {
      return "it needs a backup of \(name), but no volume of that name has `x-backup`"
    } else {
      return "it needs a backup of \(name), but no database of that name has `backup:`"
    }
    // The log orders a run that somebody asked for. A scheduled one is due by the leader's clock.
    func isFresh(_ result: BackupResult) -> Bool {
      run.index > 0 ? result.id > run.index : result.startedMilliseconds / 1_000 >= run.due
    }
    if let last = backups.lastGoodBackup, isFresh(last) { return nil }
    if plan.followsRecovery(run, of: backups) { return nil }
    guard !input.state.isRehearsal else {
      return "it needs a backup of \(kind) \(name), but \(RecoveryStage.refusal("makes none"))"
    }
    let failure = backups.lastBackup.flatMap { isFresh($0) || backups.isSuspended ? $0.outcome.message : nil }
    if !backups.isSuspended,
      failure == nil || backups.mayRetry(at: input.wallClockMilliseconds),
      isReady
    {
      pass.schedule(begin, input)
    }
    return "it waits for a fresh backup of \(kind) \(name)" + (failure.map { ", which failed: \($0)" } ?? "")
  }
}
