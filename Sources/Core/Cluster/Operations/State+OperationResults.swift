import Raft

extension ClusterOperation {
  public enum Result: Hashable, Sendable {
    case succeeded
    case failed(FailureText)
    case cancelled(FailureText)
    /// The operation has ended, and the state does not say how: a later one has taken its record, or its kind
    /// leaves none.
    case unknown
  }
}

extension State {
  /// How an operation has ended, by the record that its resource keeps; nil while it is under way.
  public func result(of id: ClusterOperation.ID) -> ClusterOperation.Result? {
    operations.contains { $0.id == id } ? nil : recordedResult(of: id) ?? .unknown
  }

  /// Records the result, for the kinds whose resource keeps no record of its own.
  mutating func record(_ id: ClusterOperation.ID, isCompleted: Bool = true) {
    if featureLevel >= .listsOperations { completions[id.series] = isCompleted ? id.number : nil }
  }

  private func recordedResult(of id: ClusterOperation.ID) -> ClusterOperation.Result? {
    let database = databases[id.subject]
    switch id.kind {
    case .rollout:
      guard let rollout = id.service.flatMap({ services[$0]?.rollout }), rollout.number == id.number else {
        return nil
      }
      switch rollout.phase {
      case .paused(let reason), .rolledBack(let reason): return .failed(reason)
      case .completed: return .succeeded
      case .updating, .rollingBack: return nil
      }
    case .jobRun:
      guard let run = id.service.flatMap({ jobs[$0]?.runs.last { $0.number == id.number } }),
        !run.phase.isActive
      else { return nil }
      if run.phase == .succeeded { return .succeeded }
      return run.phase == .failed ? .failed(run.reason.stored) : .cancelled(run.reason.stored)
    case .switchover, .failover: return database?.result(ofChangeSince: id.number)
    case .databaseRestart, .databaseReinit, .ingressMove, .managerChange:
      guard featureLevel >= .listsOperations, completions[id.series] ?? 0 <= id.number else { return nil }
      return completions[id.series] == id.number ? .succeeded : .failed("it was given up; see `tercet log`")
    case .databaseUpgrade:
      guard let upgrade = database?.upgrade, upgrade.id == id.number else { return nil }
      return upgrade.phase == .failed ? .failed(upgrade.failure ?? "") : .succeeded
    case .upgradeRollback:
      return database?.upgrade.flatMap {
        $0.phase == .rolledBack ? .succeeded : $0.failure.map { .failed($0) }
      }
    case .parameterCheck:
      guard let change = database?.parameterChange else { return database == nil ? nil : .succeeded }
      return change.id == id.number ? change.rejection.map { .failed($0) } : nil
    case .vacuum: return database?.vacuum?.finishedAt == nil ? nil : .succeeded
    case .databaseBackup, .databaseDrill, .databaseRestore, .databaseCopy:
      return database?.backups.result(of: id.number)
    case .volumeBackup, .volumeDrill, .volumeRestore:
      return volumes[id.subject]?.backups.result(of: id.number)
    case .jointRestore:
      let own = volumes[id.subject]?.backups.result(of: id.number)
      return own == .succeeded ? databases.values.compactMap { $0.backups.result(of: id.number) }.first : own
    case .volumeMove: return volumeMoves.values.first { $0.id == id.number }?.outcome?.result
    case .volumeSharing:
      guard let volume = sharedVolumes[id.subject], !volume.isDeleted else { return nil }
      guard let fill = volume.fill else { return .succeeded }
      return fill.lastFailure.map { .failed($0) }
    case .recovery, .evacuation, .restoreBatch, .moveBatch:
      return batches.first { $0.id == id.number }?.outcome?.result
    case .stackHold: return stacks.contains(id.subject) ? .succeeded : nil
    case .certificateOrder:
      guard let certificate = certificates[id.subject], certificate.resultIndex > id.number else {
        return nil
      }
      return certificate.replacedAt > id.number ? .succeeded : .failed(certificate.failure)
    case .drain:
      return nodes[id.subject].map {
        $0.availability == .drained ? .succeeded : .cancelled("the node is active")
      }
    }
  }
}

extension ClusterOperation.ID {
  var series: String { Self(kind, subject).description }
}

extension Database {
  fileprivate func result(ofChangeSince index: Index) -> ClusterOperation.Result? {
    let steps = transitions.drop { $0.index != index }
    guard let first = steps.first?.mode, first.changesPrimary,
      let place = steps.firstIndex(where: { !$0.mode.changesPrimary })
    else { return nil }
    let end = steps[place].mode
    let successor = first.isPromotion ? first.members.first : first.members.last
    guard end.primary == successor else { return .failed("the database went on \(end.summary)") }
    // A takeover, a rollback, a recovery or an abandoned promotion may name the successor before it serves.
    guard case .promoting = steps[place - 1].mode, steps[place].reason == nil,
      steps[place].epoch == steps[place - 1].epoch + 1
    else { return .cancelled("another decision took its place; the database went on \(end.summary)") }
    return .succeeded
  }
}

extension Backups {
  fileprivate func result(of run: Index) -> ClusterOperation.Result? {
    [lastBackup, lastGoodBackup, lastDrill, lastGoodDrill, lastRestore].compactMap(\.self)
      .first { $0.id == run }?.outcome.result
  }
}

extension BackupOutcome {
  var result: ClusterOperation.Result {
    switch verdict {
    case .succeeded: .succeeded
    case .cancelled: .cancelled(message)
    case .failed, .damaged, .foreignRepository: .failed(message)
    }
  }
}
