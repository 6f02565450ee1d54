import Cluster
import Timing

// MARK: `Invariant.successHasEffect`

extension State {
  /// The effects that are known when an operation begins.
  func promises(of operation: ClusterOperation) -> [OperationLedger.Effect] {
    let subject = operation.subject
    let number = operation.id.number
    switch operation.kind {
    case .databaseBackup, .databaseDrill, .databaseRestore, .databaseCopy, .volumeBackup, .volumeDrill,
      .volumeRestore, .jointRestore:
      let runs: [(run: BackupRun?, data: String)] =
        databases.map { ($1.backups.run, $1.backups.run?.request.copy ?? $0) }
        + volumes.values.map { ($0.backups.run, $0.specification.source) }
      return runs.compactMap { run, data in run.flatMap { $0.id == number ? .run($0.token, of: data) : nil } }
    case .volumeMove:
      guard let move = volumeMoves.values.first(where: { $0.id == number }) else { return [] }
      return move.storage.map { .run(move.token, of: $0.source) }
    case .databaseRestart, .databaseReinit: return operation.nodes.map { .request(number, on: $0) }
    // `noteUpgrade` checks the conversion.
    case .databaseUpgrade:
      return [.maintenance(.check(number, version: UpgradeModel.newVersion), of: subject)]
    case .vacuum: return [.maintenance(.vacuum(startedAt: Int64(number)), of: subject)]
    // `lack(after:in:)` judges these by the state at their end.
    case .rollout, .jobRun, .switchover, .failover, .upgradeRollback, .recovery, .evacuation, .restoreBatch,
      .moveBatch, .volumeSharing:
      return []
    // These kinds have invariants of their own.
    case .parameterCheck, .stackHold, .ingressMove, .certificateOrder, .managerChange, .drain: return []
    }
  }
}

extension ClusterSimulation {
  mutating func checkSuccess(of operation: ClusterOperation, in state: State) {
    if let lack = lack(of: operations.promises[operation.id] ?? []) ?? lack(after: operation, in: state) {
      return violate(.successHasEffect, "\(operation.id.summary) has succeeded, but \(lack)")
    }
    operations.completed[operation.kind, default: 0] += 1
    switch operation.kind {
    case .databaseDrill, .volumeDrill: counters[.drills] += 1
    case .databaseCopy: counters[.copies] += 1
    case .jointRestore: counters[.jointRestores] += 1
    case .volumeSharing: counters[.fills] += 1
    case .recovery, .evacuation, .restoreBatch, .moveBatch: counters[.batches] += 1
    default: break
    }
    if operation.kind == .recovery { counters[.recoveries] += 1 }
  }

  private func lack(of effects: [OperationLedger.Effect]) -> String? {
    effects.first { !operations.effects.contains($0) }.map { "no machine has done its \($0)" }
  }

  private mutating func lack(after operation: ClusterOperation, in state: State) -> String? {
    let subject = operation.subject
    let number = operation.id.number
    let service = state.services.keys.first { $0.description == subject }
    switch operation.kind {
    case .rollout:
      guard let service, !state.tasks(of: service).isEmpty,
        let revision = state.services[service]?.revision
      else { return nil }
      return operations.launched.contains { $0.service == service && $0.revision == revision }
        ? nil : "no container of its revision was started"
    case .jobRun:
      let run = service.flatMap { state.jobs[$0] }?.runs.last { $0.number == number }
      return run?.tasks.contains { finishedWork.contains($0.id) } == true
        ? nil : "none of its containers has"
    case .switchover, .failover:
      return state.databases[subject]?.primary.flatMap { lack(of: [.promotion(of: subject, on: $0)]) }
    case .upgradeRollback: return lackOfOldData(of: subject, in: state)
    case .volumeSharing: return lackOfDirectory(of: subject, in: state)
    case .jointRestore:
      guard case .run(let token, _)? = operations.promises[operation.id]?.first else { return nil }
      return operations.databasePoints[token] == operations.volumePoints[token]
        ? nil : "the rows and the files are from different moments"
    case .volumeMove:
      return state.volumeMoves.values.first { $0.id == number }.flatMap { lack(after: $0, in: state) }
    case .recovery, .evacuation, .restoreBatch, .moveBatch:
      guard let batch = state.batches.first(where: { $0.id == number }),
        let lack = lack(of: batch.goal, in: state)
      else { return nil }
      let hasRequest = state.history.records(after: operations.index).contains {
        $0.origin == Self.operatorOrigin
      }
      return isExcused(.successHasEffect, by: [.undoneAtOnce: hasRequest]) ? nil : lack
    default: return nil
    }
  }

  private mutating func lackOfOldData(of name: String, in state: State) -> String? {
    guard let database = state.databases[name], let index = machine(named: database.primary),
      !isExcused(.successHasEffect, by: [.undetectableRevert: machines[index].revertedInLife > 0]),
      let server = machines[index].databases[name]
    else { return nil }
    return ([server] + server.upgrade.kept).contains { $0.identifier == database.systemIdentifier }
      ? nil : "\(machines[index].name) does not have the old data"
  }

  private func lack(after move: VolumeMove, in state: State) -> String? {
    let served = operations.launched.filter {
      $0.id.placedAt > move.id && operations.healthy.contains($0.id)
        && ($0.node == move.to || state.storage.sharesMovedVolumes($0.service, of: move))
    }.map(\.service)
    let absent = move.services.first { name in
      guard let service = state.services[name], state.desiredTasks(of: service) > 0 else { return false }
      return !isStoppedOnPurpose(name, in: state) && state.pins.volumeSplit(of: name) == nil
        && !served.contains(name)
    }
    return absent.map { "\($0) has not been healthy with its moved volumes" }
  }

  /// The steps of a batch are operations too, and are checked as such.
  func lack(of goal: DataBatch.Goal, in state: State) -> String? {
    switch goal {
    case .recover(let stacks):
      return stacks.first { state.heldStacks.contains($0) }.map { "\($0) is still held" }
        ?? lackOfRecovery(in: state)
    case .restore(let names, _):
      return names.first { state.volumes[$0]?.awaitsRestore == true }.map { "\($0) awaits a restore" }
    case .gather(let service, let node):
      let pinned = state.pins.pinnedNode(of: service)
      let sharedSources = state.services[service]?.specification.template.sharedSources ?? []
      if pinned == nil, !sharedSources.isEmpty { return nil }
      return state.pins.volumeSplit(of: service) == nil && pinned == node
        ? nil : "not all its data is on \(node)"
    case .evacuate(let node):
      guard state.nodes[node]?.availability == .drained else { return "\(node) is not drained" }
      guard volumes.isActive, let index = machine(named: node) else { return nil }
      let writer = state.tasks(on: node).first { task in
        !state.isJob(task.service)
          && volumes.hosts[index].users[task.id]?.mounts.contains { !$0.isReadOnly } == true
      }
      return writer.map { "\($0.containerName) still writes there" }
    }
  }

  private func lackOfRecovery(in state: State) -> String? {
    let stack = ExampleStack.lostStack(zones: [])
    let empty = (stack.databases.map(\.name) + (stack.volumes ?? []).map(\.source)).first { name in
      !operations.effects.contains { if case .run(_, name) = $0 { true } else { false } }
        && !isAdopted(name, in: state)
    }
    return empty.map { "\($0) was not restored" }
  }
}
