/// The backups, drills, restores and copies of the databases. A restore replaces or adds a database.
public struct DatabaseBackups {
  var databases: DatabaseMap
  var removedDatabases: SortedMap<String, RemovedDatabase>
  let log: LogContext
  let nodes: NodeMap
  let services: ServiceMap
  let volumes: VolumeMap
  let heldStacks: [String]

  /// `State` takes the data of a restore that has succeeded, because that stops tasks.
  mutating func change(backupsOf name: String, _ change: BackupChange, _ proposal: Proposal) -> Outcome {
    let time = proposal.wallClockMilliseconds
    guard let database = databases[name] else { return .refused(reason: "there is no database \(name)") }
    let run = database.backups.run
    let refusal: String?
    switch change {
    case .begin(let request) where request.salvages: refusal = "only a volume's backup can be salvaged"
    case .begin(let request) where request.isJoint:
      refusal = begin(matching: request, of: database, time: time)
    case .begin(let request):
      refusal = begin(database.backups.completed(request, of: proposal), of: database, time: time)
    case .inherit(let owners):
      var outcome = Outcome.accepted
      databases.update(name) { outcome = $0.backups.inherit(owners) }
      guard let reason = outcome.refusalText else { return outcome }
      refusal = reason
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
          || outcome.verdict != .succeeded && (run.phase != .opening || !run.request.isInPlace)
      else { return .refused(reason: "database \(name): run \(id) has moved on") }
      endRun(of: name, outcome, time: time)
      refusal = nil
    case .replace(let id):
      guard let run, run.id == id, run.phase == .stopping, !run.request.isJoint else {
        return .refused(reason: "database \(name): run \(id) has moved on")
      }
      replaceData(of: database, run, time: time)
      refusal = nil
    }
    return refusal.map { .refused(reason: "database \(name): \($0)") } ?? .accepted
  }

  /// Returns the reason for a refusal, or nil after the run has begun.
  mutating func begin(_ request: BackupRequest, of database: Database, time: Int64) -> String? {
    let name = database.specification.name
    let settings = database.specification.backup
    guard settings != nil || request.source != nil && request.isInPlace else {
      return "it has no `backup:` in its stack file"
    }
    guard let node = node(for: request, of: database) else {
      return "it is \(database.mode.summary); try again when it has a primary"
        + (request.kind == .restore ? ", or name a node with --on" : "")
    }
    guard nodes[node]?.description.runsDatabases == true else { return "node \(node) runs no databases" }
    guard nodes[node]?.health == .ready else {
      return "node \(node) is lost" + (request.kind == .restore ? "; name another with --on" : "")
    }
    if let reason = refusal(of: request, of: database, on: node) { return reason }
    endRun(of: name, BackupOutcome(.cancelled, "a restore took its place"), time: time)
    let suffix = log.runSuffix(time: time)
    let run = BackupRun(
      id: log.index, token: "\(log.index)-\(suffix)", request: request, node: node, startedMilliseconds: time)
    var generation: BackupGeneration?
    if let settings, let identifier = database.systemIdentifier {
      generation = BackupGeneration(
        stanza: "\(name)-\(suffix)", systemIdentifier: identifier,
        cipher: LogContext.hash(settings.passphrase))
    }
    databases.update(name) { $0.backups.begin(run, or: generation) }
    return nil
  }

  /// A drill runs on the secondary if it can. That spares the primary, and proves that both zones read the repository.
  func node(for request: BackupRequest, of database: Database) -> String? {
    if request.kind == .restore, let node = request.node { return node }
    if request.kind == .drill, case .sync(_, let secondary) = database.mode,
      nodes[secondary]?.health == .ready,
      log.level < .listsOperations || nodes[secondary]?.availability == .active
    {
      return secondary
    }
    return database.primary
  }

  private func refusal(of request: BackupRequest, of database: Database, on node: String) -> String? {
    if let reason = request.diagnostic { return reason }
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
  ///
  /// - Returns: for each restore in place whose data has begun to serve, its stack, and the stack that it was
  ///   copied from, if any.
  mutating func recordRuns(after proposal: Proposal) -> [(stack: String, source: String?)] {
    var opened: [(stack: String, source: String?)] = []
    let time = proposal.wallClockMilliseconds
    for name in databases.keys {
      var isHistoryBroken = false
      switch proposal.intent {
      case .recovery, .takeOver(name, _): isHistoryBroken = true
      case .database(let step) where step.database == name && step.mode.isPromotion:
        databases.update(name) {
          if $0.specification.backup != nil || $0.backups != Backups() { $0.backups.needsBackup = true }
        }
      default: break
      }
      if databases[name]?.usesBackups == true,
        let backups = databases[name]?.followingBackups(isHistoryBroken: isHistoryBroken, time: time)
      {
        databases.update(name) { $0.backups = backups }
      }
      // Once the restored data serves, the stack's tasks may start.
      guard let database = databases[name], let seed = database.backups.seed, database.primary != nil else {
        continue
      }
      databases.update(name) { $0.backups.seed = nil }
      if seed.isInPlace {
        opened.append((database.stack, database.backups.run.flatMap { source(of: $0.request)?.stack }))
      }
    }
    for name in databases.keys { endOpenedRestore(of: name, time: time) }
    return opened
  }
}

extension Database {
  /// Whether the database has backup settings, a run or a generation. Otherwise there is nothing to begin,
  /// move on or close.
  public var usesBackups: Bool {
    specification.backup != nil || backups.run != nil || backups.generation != nil
  }

  fileprivate func followingBackups(isHistoryBroken: Bool, time: Int64) -> Backups? {
    let hasOtherData = backups.generation.map { $0.systemIdentifier != systemIdentifier } ?? false
    return backups.following(
      specification.backup, isHistoryBroken: isHistoryBroken, hasOtherData: hasOtherData, time: time)
  }
}
