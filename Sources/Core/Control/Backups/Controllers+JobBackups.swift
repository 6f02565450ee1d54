import Cluster

extension Controllers {
  /// Why a job's run must wait for a backup or a restore; nil if it need not. It begins the backup that the run needs.
  func backupHold(of run: JobRun, _ plan: JobPlan, _ look: inout Look) -> String? {
    let situation = plan.situation
    if situation.state.isStoppedForRestore(stack: plan.name.stack) {
      return "its stack is stopped for a restore"
    }
    guard let name = plan.service.specification.labels[Service.backupFirstLabel] else { return nil }
    guard let database = situation.state.databases[name], database.specification.backup != nil else {
      return "it needs a backup of \(name), but no database of that name has `backup:`"
    }
    let backups = database.backups
    // The log orders a run that somebody asked for. A scheduled one is due by the leader's clock.
    func isFresh(_ result: BackupResult) -> Bool {
      run.index > 0 ? result.id > run.index : result.startedMilliseconds / 1_000 >= run.due
    }
    if backups.lastGoodBackup.map(isFresh) == true { return nil }
    let failure = backups.lastBackup.flatMap { isFresh($0) ? $0.outcome.message : nil }
    let begin = Intent.backup(name, .begin(BackupRequest(.backup)))
    if backups.run == nil, failure == nil || backups.mayRetry(at: situation.wallClockMilliseconds),
      readyPrimary(of: database, situation) != nil, !look.intents.contains(begin)
    {
      look.propose(begin)
    }
    return "it waits for a fresh backup of database \(name)" + (failure.map { ", which failed: \($0)" } ?? "")
  }
}
