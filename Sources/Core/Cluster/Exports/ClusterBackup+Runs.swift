import Raft

extension ClusterBackup {
  /// The facts that its rules read from the rest of the state.
  struct Context {
    let log: LogContext
    let nodes: NodeMap
    let isRehearsal: Bool
    /// Those of the stacks' backups, which their deployers know.
    let stackPassphrases: [String]
    let time: Int64

    init(_ state: State, time: Int64) {
      log = state.log
      nodes = state.nodes
      isRehearsal = state.isRehearsal
      self.time = time
      let settings =
        state.databases.values.map(\.specification.backup)
        + state.volumes.values.map { state.secrets.withSecretValues($0.specification).backup }
      stackPassphrases = settings.compactMap { $0?.passphrase }
    }
  }

  mutating func apply(_ change: ClusterBackupChange, _ context: Context) -> Outcome {
    switch change {
    case .enable(let new, let startsOver):
      if let reason = Self.diagnostic(about: new) { return .refused(reason: reason) }
      guard !context.stackPassphrases.contains(new.passphrase) else {
        return .refused(
          reason: "a stack's backups have this passphrase, so its deployers could read every secret of the "
            + "cluster; choose another")
      }
      var request = BackupRequest(.backup)
      request.startsOver = startsOver
      return begin(request, trying: new, context)
    case .inherit(let new, let export):
      if let reason = Self.diagnostic(about: new) { return .refused(reason: reason) }
      guard export.utf8.count <= 256 else { return .refused(reason: "the export's name is invalid") }
      // Without an admin's confirmation, no cluster takes a repository from another.
      guard context.isRehearsal, settings == nil || predecessor != nil else { return .unchanged }
      use(new)
      predecessor = export
      noteChange(at: context.time)
    case .disable:
      guard isActive else { return .unchanged }
      cancel(because: "an operator disabled the backup", at: context.time)
      settings = nil
      backups = Backups()
      storedNumber = 0
    case .run(.begin(let request)):
      if let reason = refusal(of: request) { return .refused(reason: reason) }
      return begin(request, trying: nil, context)
    case .run(.cancel):
      guard backups.run != nil else { return .unchanged }
      end(BackupOutcome(.cancelled, "an operator cancelled it"), at: context.time)
    case .run: return .refused(reason: "this is only for databases and volumes")
    case .reassign(let token, let node):
      guard let run = backups.run, run.token == token, context.nodes[node]?.canStoreExports == true else {
        return .refused(reason: "that run has ended, or the node cannot take it")
      }
      attempt(run.request, id: run.id, on: node, context)
    case .finish(let token, let outcome):
      guard backups.run?.token == token else { return .refused(reason: "that run has ended") }
      end(outcome, at: context.time)
    }
    return .accepted
  }

  /// Whether it is enabled, or about to be.
  public var isActive: Bool { settings != nil || candidate != nil }

  private static func diagnostic(about settings: BackupSettings) -> String? {
    guard !settings.passphrase.isEmpty else { return "the cluster's backup needs a passphrase" }
    guard settings.secretSettings.isEmpty else {
      return "the cluster's backup takes no value from a secret, which a deployer might read or replace"
    }
    return settings.diagnostic
  }

  private func refusal(of request: BackupRequest) -> String? {
    guard settings != nil else {
      return "the cluster does not back itself up; run `tercet cluster backup enable`"
    }
    guard request.kind != .restore else { return "`tercet cluster recover` restores a cluster" }
    return request.diagnostic ?? backups.run.map { "a \($0.request.kind) of the cluster is running" }
  }

  private mutating func use(_ new: BackupSettings) {
    settings = new
    guard new.location != backups.location else { return }
    var fresh = Backups()
    fresh.location = new.location
    fresh.run = backups.run
    fresh.generation = backups.generation
    backups = fresh
    storedNumber = 0
  }

  // MARK: The beginning of a run

  private mutating func begin(_ request: BackupRequest, trying new: BackupSettings?, _ context: Context)
    -> Outcome
  {
    guard !context.isRehearsal else {
      return .refused(reason: RecoveryStage.refusal("writes to no repository"))
    }
    guard let node = nextNode(for: request.kind, among: context.nodes) else {
      return .refused(reason: "the cluster's backup needs a manager that runs containers, and none is ready")
    }
    cancel(because: "the settings changed meanwhile", at: context.time)
    if history.isEmpty { history = "cluster-\(context.log.runSuffix(time: context.time))" }
    candidate = new
    attempt(request, id: context.log.index, on: node, context)
    return .accepted
  }

  /// The node of the last backup; after a failure the next one, because the cause may be that node's own.
  /// A drill takes the next one too, which shows that it could take over.
  private func nextNode(for kind: BackupRequest.Kind, among nodes: NodeMap) -> String? {
    let ready = nodes.values.filter { $0.canStoreExports && $0.health == .ready }.map(\.name)
    guard let last = backups.lastBackup else { return ready.first }
    let stays = kind == .backup && last.outcome.verdict == .succeeded
    return ready.first { stays ? $0 >= last.node : $0 > last.node }
      ?? ready.first
  }

  private mutating func attempt(_ request: BackupRequest, id: Index, on node: String, _ context: Context) {
    let token = "\(context.log.index)-\(context.log.runSuffix(time: context.time))"
    backups.begin(
      BackupRun(id: id, token: token, request: request, node: node, startedMilliseconds: context.time),
      or: BackupGeneration(stanza: history, systemIdentifier: 0, cipher: 0))
    guard request.kind == .backup else { return }
    // A recovery of the managers may have lost entries whose exports are stored.
    lastNumber = max(lastNumber, context.log.recoveries << ExportPosition.attemptBits) &+ 1
    series = series ?? token
    changedMilliseconds = nil
  }

  // MARK: The end of a run

  private mutating func cancel(because reason: FailureText, at time: Int64) {
    // Without a result, the work stays due and counts as no failure.
    if candidate == nil { backups.run = nil } else { end(BackupOutcome(.cancelled, reason), at: time) }
  }

  private mutating func end(_ outcome: BackupOutcome, at time: Int64) {
    guard let run = backups.run else { return }
    // Otherwise the retries of a reverted cluster would catch up with the exports that it has forgotten.
    if outcome.verdict == .foreignRepository { lastNumber &-= 1 }
    if let tried = candidate.take() {
      guard outcome.verdict == .succeeded else {
        rejection = run.result(outcome, at: time)
        backups.run = nil
        return
      }
      use(tried)
    }
    backups.end(outcome, time: time)
    guard run.request.kind == .backup, outcome.verdict == .succeeded else { return }
    storedNumber = lastNumber
    predecessor = nil
    series = nil
    backups.awaitedSinceMilliseconds = changedMilliseconds
  }

  // MARK: The pass

  /// Follows an entry while it `isActive`.
  ///
  /// - Parameter hasChanged: the entry has changed the `ExportedParts`.
  mutating func follow(_ proposal: Proposal, _ outcome: Outcome, hasChanged: Bool, isRehearsal: Bool) {
    let time = proposal.wallClockMilliseconds
    let isRecovery = if case .recovery = proposal.intent { true } else { false }
    if isRecovery || isRehearsal, backups.run != nil {
      cancel(because: "the cluster was recovered meanwhile", at: time)
    }
    if isRecovery || hasChanged { noteChange(at: time) }
    // The time of a rehearsal does not make the first export overdue.
    if case .settings(.recovery(.confirmed, _)) = proposal.intent, outcome == .accepted {
      backups.awaitedSinceMilliseconds = time
    }
  }

  private mutating func noteChange(at time: Int64) {
    changedMilliseconds = changedMilliseconds ?? time
    backups.awaitedSinceMilliseconds = backups.awaitedSinceMilliseconds ?? time
  }
}
