import Raft

// MARK: Runs

extension State {
  mutating func change(backupsOf name: String, _ change: BackupChange, _ proposal: Proposal, at index: Index)
    -> Outcome
  {
    let time = proposal.wallClockMilliseconds
    guard let database = databases[name] else { return .refused(reason: "there is no database \(name)") }
    let run = database.backups.run
    let refusal: String?
    switch change {
    case .begin(var request):
      let isAsked = !proposal.origin.utf8.starts(with: "controller/".utf8)
      if request.kind == .backup, database.backups.isGuest, isAsked { request.startsOver = true }
      refusal = begin(request, of: database, time: time, at: index)
    case .inherit(let owners):
      return inherit(owners, of: database)
    case .diverge(let conflict):
      refusal = leaveStanza(after: conflict, of: database, time: time)
    case .cancel where run == nil:
      return .unchanged
    case .cancel where run?.phase == .opening && run?.request.isInPlace == true:
      refusal = "the restored data is being started; this cannot be cancelled"
    case .cancel:
      endRun(of: name, BackupOutcome(.cancelled, "an operator cancelled it"), time: time)
      refusal = nil
    case .finish(let id, let outcome):
      guard let run, run.id == id,
        run.phase == .working
          || outcome.verdict != .succeeded && (run.phase == .stopping || !run.request.isInPlace)
      else { return .refused(reason: "database \(name): run \(id) has moved on") }
      if run.request.kind == .restore, outcome.verdict == .succeeded {
        takeRestoredData(of: database, run, outcome, time: time, at: index)
      } else {
        endRun(of: name, outcome, time: time)
      }
      refusal = nil
    case .replace(let id):
      guard let run, run.id == id, run.phase == .stopping else {
        return .refused(reason: "database \(name): run \(id) has moved on")
      }
      replaceData(of: database, run, time: time)
      refusal = nil
    }
    return refusal.map { .refused(reason: "database \(name): \($0)") } ?? .accepted
  }

  /// Returns the reason for a refusal, or nil after the run has begun.
  private mutating func begin(_ request: BackupRequest, of database: Database, time: Int64, at index: Index)
    -> String?
  {
    let name = database.specification.name
    let settings = database.specification.backup
    guard settings != nil || request.source != nil && request.isInPlace else {
      return "it has no `backup:` in its stack file"
    }
    // A restore is urgent: it ends a backup or a drill, and with --on a restore whose data does not start.
    if let run = database.backups.run {
      let isStuck = run.phase == .opening && request.node != nil
      guard request.kind == .restore, run.request.kind != .restore || isStuck else {
        return "a \(run.request.kind) is running; wait for it, or run `tercet backup cancel \(name)`"
      }
    }
    guard let node = node(for: request, of: database) else {
      return "it is \(database.mode.summary); try again when it has a primary"
        + (request.kind == .restore ? ", or name a node with --on" : "")
    }
    guard nodes[node, \.description.runsDatabases] == true else { return "node \(node) runs no databases" }
    guard nodes[node, \.health] == .ready else {
      return "node \(node) is lost" + (request.kind == .restore ? "; name another with --on" : "")
    }
    if let reason = refusal(of: request, of: database, on: node) { return reason }
    endRun(of: name, BackupOutcome(.cancelled, "a restore took its place"), time: time)
    // A cluster that was reverted to a snapshot uses its indexes again.
    let salt = featureLevel >= .recordsBackupOrigins ? " \(time)" : ""
    let suffix = String(Self.hash("\(cluster) \(recoveries) \(index)\(salt)") >> 32 | 1 << 32, radix: 16)
      .dropFirst()
    var run = BackupRun(
      id: index, token: "\(index)-\(suffix)", request: request, node: node, startedMilliseconds: time)
    databases.update(name) { database in
      if request.kind == .backup, let settings, let identifier = database.systemIdentifier {
        run.request.isFull = request.isFull || database.backups.needsFull
        if request.startsOver { (database.backups.ownsRepository, database.backups.isGuest) = (true, false) }
        database.backups.generation =
          database.backups.generation
          ?? BackupGeneration(
            stanza: "\(name)-\(suffix)", systemIdentifier: identifier, cipher: Self.hash(settings.passphrase))
      }
      database.backups.run = run
    }
    return nil
  }

  /// A drill runs on the secondary if it can. That spares the primary, and proves that both zones read the repository.
  private func node(for request: BackupRequest, of database: Database) -> String? {
    if request.kind == .restore, let node = request.node { return node }
    if request.kind == .drill, case .sync(_, let secondary) = database.mode,
      nodes[secondary, \.health] == .ready
    {
      return secondary
    }
    return database.primary
  }

  private func refusal(of request: BackupRequest, of database: Database, on node: String) -> String? {
    if let label = request.label, !isValidName(label) { return "the backup's label is invalid" }
    if let history = request.history, history.isEmpty || history.utf8.count > 256 {
      return "the history's name is invalid"
    }
    if let target = request.targetMilliseconds,
      request.stopsAtBackup || !(0...Schedule.endOfTime * 1_000).contains(target)
    {
      return "the time to restore to is invalid"
    }
    switch request.kind {
    case .backup: return database.backups.generation == nil ? database.refusalWhilePaused : nil
    case .drill: return nil
    case .restore: return refusalToRestore(request, database, on: node)
    }
  }

  /// Records the end of the database's run, if it has one.
  mutating func endRun(of name: String, _ outcome: BackupOutcome, time: Int64) {
    databases.update(name) { $0.backups.end(outcome, time: time) }
  }

  /// Updates the backup state after an accepted intent, which may have changed the databases.
  mutating func recordBackups(after proposal: Proposal) {
    guard !proposal.intent.isPurge else { return }
    let time = proposal.wallClockMilliseconds
    for name in databases.keys {
      guard let database = databases[name],
        database.specification.backup != nil || database.backups != Backups()
      else { continue }
      var isHistoryBroken = false
      switch proposal.intent {
      case .recovery, .takeOver(name, _): isHistoryBroken = true
      case .database(let step) where step.database == name:
        if step.mode.isPromotion { databases.update(name) { $0.backups.needsBackup = true } }
      default: break
      }
      databases.update(name) { $0.checkGeneration(isHistoryBroken: isHistoryBroken, time: time) }
      openRestoredData(of: name, time: time)
    }
    for name in databases.keys { endOpenedRestore(of: name, time: time) }
  }

  static func hash(_ text: String) -> UInt64 { fnv1a(text.utf8) &* 0x9e37_79b9_7f4a_7c15 }
}

extension Backups {
  fileprivate mutating func end(_ outcome: BackupOutcome, time: Int64) {
    guard let run else { return }
    self.run = nil
    let result = BackupResult(
      id: run.id, node: run.node, startedMilliseconds: run.startedMilliseconds, endedMilliseconds: time,
      outcome: outcome)
    switch (run.request.kind, outcome.verdict) {
    case (.backup, .succeeded):
      (lastBackup, lastGoodBackup) = (result, result)
      (ownsRepository, needsBackup, needsFull, failures) = (true, false, false, 0)
      if firstBackupMilliseconds == 0 { firstBackupMilliseconds = time }
      if outcome.hasExpiredFormer { formerStanzas = [] }
    case (.backup, let verdict):
      (lastBackup, needsBackup, failures) = (result, true, min(failures + 1, 1_000))
      if verdict == .foreignRepository { generation = nil }
    case (.drill, let verdict):
      lastDrill = result
      if verdict == .succeeded { lastGoodDrill = result }
      // Damage in an older backup says nothing about the newest.
      if verdict == .damaged, run.request.label == nil { (needsBackup, needsFull) = (true, true) }
    case (.restore, _):
      lastRestore = result
    }
  }

  /// No more WAL goes into the current stanza; the next backup begins another.
  mutating func closeGeneration() {
    guard let generation else { return }
    self.generation = nil
    formerStanzas = (formerStanzas + [generation.stanza]).suffix(50)
  }
}

extension Database {
  /// Closes a generation that no longer fits the data or the settings, and ends a run that depends on it.
  fileprivate mutating func checkGeneration(isHistoryBroken: Bool, time: Int64) {
    let settings = specification.backup
    let isMoved = settings.map { $0.location != backups.location } ?? false
    let isRekeyed = backups.generation.map { $0.cipher != State.hash(settings?.passphrase ?? "") } ?? false
    let hasOtherData = backups.generation.map { $0.systemIdentifier != systemIdentifier } ?? false
    let hasOtherSettings = settings == nil || isMoved || isRekeyed
    // A copy does not read this database's repository.
    let losesRepository = hasOtherSettings && backups.run?.request.source == nil
    if let run = backups.run, run.phase != .opening,
      losesRepository || isHistoryBroken || hasOtherData && run.request.kind == .backup
    {
      let reason = losesRepository ? "its backup settings changed" : "its data was replaced"
      backups.end(BackupOutcome(.failed, "\(reason) meanwhile"), time: time)
    }
    if hasOtherSettings || isHistoryBroken || hasOtherData { backups.closeGeneration() }
    // The new passphrase may be a mistake, so the backups that the old one opens never expire.
    if isRekeyed, settings != nil { backups.formerStanzas = [] }
    guard let settings, isMoved else { return }
    var fresh = Backups()
    (fresh.location, fresh.run, fresh.lastRestore) = (settings.location, backups.run, backups.lastRestore)
    (fresh.seed, fresh.stoppedAt) = (backups.seed, backups.stoppedAt)
    (fresh.ancestors, fresh.restoredFrom) = (backups.ancestors, backups.restoredFrom)
    backups = fresh
  }
}
