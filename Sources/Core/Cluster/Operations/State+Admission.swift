// Decides whether an operation may begin beside those under way. Whether the request makes sense by itself is for the
// resource to say. The leader's steps are not asked, so a failover never waits.

/// The demands of an intent that begins an operation, or changes a resource in one step.
private struct Applicant {
  /// The operation's kind, or nil for a change in one step.
  var kind: ClusterOperation.Kind?
  /// The resources that the applicant would claim, or needs in a steady state.
  var resources: [ClusterOperation.Resource]
  /// These nodes must not be drained: an operator may switch such a node off at any time.
  var nodes: [String] = []
  /// A restore in place that names its node is the way out of one whose data does not start.
  var replacesStuckRestore = false
  /// The services of the volume start no task until this fill has ended.
  var isAwaitedFill = false

  /// Whether the applicant begins although `other` claims one of its resources. It then ends the other, or
  /// runs beside it.
  func takesPrecedence(over other: ClusterOperation, isStepOfBatch: Bool, isScheduled: Bool) -> Bool {
    // These operations never end while a server does not come up, so they must not keep a remedy or a backup
    // away.
    let isRepair = other.kind == .databaseRestart || other.kind == .databaseReinit
    let changesPrimary = other.kind == .switchover || other.kind == .failover
    // A batch needs the result of its move.
    let onlyAwaitsServices = other.kind == .volumeMove && other.isIrreversible && !isStepOfBatch
    // An operator may need the servers now. A restore that this gets in the way of fails, and has replaced nothing.
    let yields =
      !isScheduled && !other.isIrreversible
      && [.databaseRestore, .databaseCopy, .jointRestore].contains(other.kind)
    switch kind {
    case .databaseUpgrade: return false
    // A move that has installed its data waits for its services, so it must not hold up the fill that they wait for.
    case .volumeSharing: return isAwaitedFill && other.kind == .volumeMove && other.isIrreversible
    // A fill's first pass only reads the volume, and has no time limit.
    case .volumeBackup where other.kind == .volumeSharing: return !other.stopsServices
    case .volumeBackup, .volumeDrill: return onlyAwaitsServices && !isScheduled
    case .switchover, .databaseRestart: return yields || other.kind == .databaseRestart && !isScheduled
    case .databaseReinit: return yields || isRepair
    case nil:
      if case .database? = resources.first { return yields || isRepair }
      return onlyAwaitsServices
    case .databaseBackup, .databaseDrill, .vacuum: return isRepair
    case .upgradeRollback: return isRepair || changesPrimary || other.kind == .upgradeRollback
    case .volumeMove: return other.kind.isRoutine || onlyAwaitsServices
    case .databaseRestore, .databaseCopy, .volumeRestore, .jointRestore:
      return other.kind.isRoutine || isRepair || changesPrimary || onlyAwaitsServices
        || other.isIrreversible && replacesStuckRestore
    // Each of their steps applies by itself.
    case .recovery, .evacuation, .restoreBatch, .moveBatch: return true
    case .failover, .rollout, .jobRun, .parameterCheck, .stackHold, .ingressMove, .certificateOrder,
      .managerChange, .drain:
      return true
    }
  }
}

extension State {
  /// Why the intent has to wait for an operation or for the end of a drain, with the remedy; nil if it need not.
  ///
  /// - Parameter isScheduled: no operator has asked for it, so it waits for more. A backup leaves a stopped stack
  ///   alone, whose data may be about to be replaced, and a drill also a drained node.
  public func obstacle(to intent: Intent, isScheduled: Bool = false) -> String? {
    if let reason = rehearsalObstacle(to: intent) { return reason }
    guard let applicant = applicant(for: intent, isScheduled: isScheduled) else { return nil }
    let steps = batches.running.compactMap(\.step?.id)
    for other in operations
    where other.claims.contains(where: applicant.resources.contains)
      && !applicant.takesPrecedence(
        over: other, isStepOfBatch: steps.contains(other.id.number), isScheduled: isScheduled)
    {
      return "\(other.id.summary) is under way; run `tercet operation wait \(other.id)`"
        + (other.isCancellable ? ", or `cancel` in place of `wait`" : "")
    }
    return applicant.nodes.first { nodes[$0]?.availability == .drained }.map {
      "node \($0) is drained; run `tercet node activate \($0)` first"
    }
  }

  /// Why `id.cancellation` would not end exactly that operation; nil if it would. That intent names only the subject.
  public func refusal(toCancel id: ClusterOperation.ID) -> String? {
    guard let operation = operations.first(where: { $0.id == id }) else {
      return "that operation is not under way; see `tercet operation ls`"
    }
    guard operation.isCancellable else { return "\(id.summary) cannot be cancelled any more" }
    guard id.kind == .jobRun, id.service.flatMap({ jobs[$0]?.activeRuns.count }) != 1 else { return nil }
    return "job \(id.subject) has further runs; `tercet job stop \(id.subject)` ends them all"
  }

  private func applicant(for intent: Intent, isScheduled: Bool) -> Applicant? {
    switch intent {
    case .promote(let name): return Applicant(kind: .switchover, resources: [.database(name)])
    case .databaseChange(let name, let change): return applicant(for: change, ofDatabase: name)
    case .backup(let name, .begin(let request)):
      return databases[name].map { applicant(for: request, of: $0, isScheduled: isScheduled) }
    case .volume(.backup(let name, .begin(let request))):
      return volumes[name].map { applicant(for: request, of: $0, isScheduled: isScheduled) }
    case .volume(.move(let name, let node)):
      let group = pins.pinGroup(of: name, on: storage.departure(of: name, to: node))
      return Applicant(
        kind: .volumeMove, resources: pins.storageNames(of: group, on: nil).map { .volume($0) })
    case .volume(.shared(let source, .beginAttempt)):
      return sharedVolumes[source].map {
        Applicant(kind: .volumeSharing, resources: [.volume(source)], isAwaitedFill: !hasLiveOrigin($0))
      }
    case .volume(.accept(let source, _)): return Applicant(resources: [.volume(source)])
    // The remedies of last resort, and the steps and cancellations of operations.
    case .takeOver, .release, .forget, .recovery, .database, .backup, .volume, .rollout, .assign, .done,
      .failed, .completeRollouts, .managerStep, .elapsed, .endDeployment, .adoption, .handOver:
      return nil
    // Declarations and facts. An operation that one of them makes pointless ends by itself.
    case .deploy, .remove, .scale, .rollBack, .rollBackStack, .restart, .oneOff, .label, .edit, .purge,
      .drain, .activate,
      .managers, .network, .secret, .certificate, .access, .job, .ingress, .register, .health, .shutdown,
      .advanceJobs, .cachePositions, .flushCache, .slotData, .raise, .clusterBackup, .settings,
      .prepareCertificates:
      return nil
    }
  }

  private func applicant(for change: DatabaseChange, ofDatabase name: String) -> Applicant? {
    var applicant = Applicant(resources: [.database(name)])
    switch change {
    case .restart: applicant.kind = .databaseRestart
    case .reinit: applicant.kind = .databaseReinit
    case .maintenance(.upgrade): applicant.kind = .databaseUpgrade
    case .maintenance(.rollBackUpgrade): applicant.kind = .upgradeRollback
    case .maintenance(.vacuum(let run)) where run.finishedAt == nil: applicant.kind = .vacuum
    case .pause: break
    case .maintenance, .cancelReinit, .resume, .remove, .validated, .completed, .failed, .conflict,
      .recovered,
      .acknowledged:
      return nil
    }
    return applicant
  }

  private func applicant(for request: BackupRequest, of database: Database, isScheduled: Bool) -> Applicant {
    let name = database.specification.name
    var applicant = Applicant(kind: request.databaseKind, resources: [.backups(database: name)])
    if request.isInPlace || isScheduled { applicant.resources.append(.database(name)) }
    applicant.add(
      request, on: backups.node(for: request, of: database), scheduledIn: isScheduled ? database.stack : nil)
    if let source = backups.source(of: request) { applicant.resources.append(.stack(source.stack)) }
    return applicant
  }

  private func applicant(for request: BackupRequest, of volume: VolumeState, isScheduled: Bool) -> Applicant {
    var applicant = Applicant(kind: request.volumeKind, resources: [.volume(volume.specification.source)])
    applicant.add(
      request, on: request.node ?? storage.holder(of: volume), scheduledIn: isScheduled ? volume.stack : nil)
    if request.isJoint, let database = backups.database(of: volume) {
      let name = database.specification.name
      applicant.resources += [.backups(database: name), .database(name)]
      if let primary = database.primary, nodes[primary]?.health == .ready { applicant.nodes.append(primary) }
    }
    return applicant
  }
}

extension Applicant {
  fileprivate mutating func add(_ request: BackupRequest, on node: String?, scheduledIn stack: String?) {
    replacesStuckRestore = request.isInPlace && request.node != nil
    if let stack { resources.append(.stack(stack)) }
    // Data on a drained node still needs its backups, and a failed one is repeated.
    if let node, request.kind == .restore || request.kind == .drill && stack != nil { nodes.append(node) }
  }
}
