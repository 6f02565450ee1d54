import Raft

extension State {
  // MARK: Intents

  /// A repeated command changes nothing, and follows the running batch.
  mutating func beginBatch(_ goal: DataBatch.Goal, _ proposal: Proposal) -> Outcome {
    guard !batches.running.contains(where: { $0.goal == goal }) else { return .unchanged }
    let time = proposal.wallClockMilliseconds
    var batch = DataBatch(id: appliedIndex, goal: goal, origin: proposal.origin)
    if case .recover(let names) = goal { batch.heldStacks = heldStacks.filter { names.contains($0) } }
    if let reason = refusal(ofNew: batch) { return .refused(reason: reason) }
    for stack in batch.heldStacks { _ = hold(stack: stack, true, by: .recovery, time: time) }
    batches.append(batch)
    _ = advanceBatch(appliedIndex, time: time)
    return .accepted
  }

  private func refusal(ofNew batch: DataBatch) -> String? {
    switch (batch.goal, next(in: batch)) {
    case (.recover(let names), _):
      if let name = names.first(where: { !stacks.contains($0) }) {
        return "there is no stack \(name.prefix(63))"
      }
      return names.first { batches.recovery(of: $0) != nil }.map {
        "stack \($0) is being recovered; see `tercet operation ls`"
      }
    case (.restore(_, let request), _) where !request.isInPlace: return "a batch restores only in place"
    case (.evacuate, .wait), (_, .begin), (_, .finish): return nil
    // Live data is replaced when the operator confirms it, or not at all.
    case (_, .wait(let reason)), (_, .blocked(let reason)), (_, .fail(let reason)): return reason
    }
  }

  mutating func advanceBatch(_ id: Index, time: Int64) -> Outcome {
    guard var batch = batches.first(where: { $0.id == id }), let next = due(in: batch) else {
      return .refused(reason: "batch \(id) has moved on")
    }
    switch next {
    case .begin(let intent, let subject, let summary):
      _ = perform(intent, for: batch, time: time)
      batch.step = DataBatch.Step(id: appliedIndex, subject: subject, summary: summary)
    case .finish:
      batch.outcome = finalOutcome(of: batch)
      for stack in batch.heldStacks { _ = hold(stack: stack, false, by: .recovery, time: time) }
      if case .evacuate(let node) = batch.goal,
        let reason = perform(.drain(node: node), for: batch, time: time).refusalText
      {
        batch.outcome = BackupOutcome(.failed, FailureText(reason))
      }
    case .wait(let reason), .blocked(let reason), .fail(let reason):
      batch.outcome = BackupOutcome(.failed, FailureText(reason))
    }
    store(batch)
    return .accepted
  }

  private func finalOutcome(of batch: DataBatch) -> BackupOutcome {
    guard !batch.skipped.isEmpty else { return BackupOutcome(.succeeded, "") }
    if case .recover = batch.goal {
      return BackupOutcome(
        .cancelled, "stack \(batch.skipped.joined(separator: ", ")) was resumed or removed meanwhile")
    }
    let failures: [FailureText] = batch.skipped.map {
      "volume \($0): \(volumes[$0]?.backups.lastRestore?.outcome.message ?? "removed")"
    }
    return BackupOutcome(.failed, failures.joined(separator: "; "))
  }

  /// A step that can no longer be cancelled runs to its end.
  mutating func cancelBatch(_ id: Index, because reason: String, time: Int64) -> Outcome {
    guard var batch = batches.running.first(where: { $0.id == id }) else { return .unchanged }
    cancelStep(of: batch, time: time)
    batch.step = nil
    batch.outcome = BackupOutcome(.cancelled, FailureText(reason))
    store(batch)
    return .accepted
  }

  private mutating func cancelStep(of batch: DataBatch, time: Int64) {
    guard let step = batch.step else { return }
    let moved = volumeMoves.first { $1.id == step.id }?.0
    let cancel: Intent =
      moved.map { .volume(.cancelMove($0)) }
      ?? (volumes.has(step.subject)
        ? .volume(.backup(step.subject, .cancel)) : .backup(step.subject, .cancel))
    if moved != nil || restores(of: step).contains(where: { $0.name == step.subject && $0.runs(step) }) {
      _ = perform(cancel, for: batch, time: time)
      endBrokenJointRestores(time: time)
    }
  }

  /// The other stacks must not stay stopped because an operator has given up on this one.
  private mutating func drop(_ stack: String, from batch: DataBatch, time: Int64) {
    var batch = batch
    if let subject = batch.step?.subject,
      volumes[subject]?.stack ?? databases[subject]?.stack ?? stack == stack
    {
      cancelStep(of: batch, time: time)
      batch.step = nil
    }
    batch.heldStacks.removeAll { $0 == stack }
    batch.skipped.append(stack)
    if batch.heldStacks.isEmpty, batch.step == nil { batch.outcome = finalOutcome(of: batch) }
    store(batch)
  }

  /// Activating also takes back a drain that still moves the node's data.
  mutating func activate(_ node: String, time: Int64) -> Outcome {
    let outcome = nodes.setAvailability(node, .active)
    guard !outcome.isRefused, let batch = batches.evacuation(of: node) else { return outcome }
    return cancelBatch(batch.id, because: "\(node) was activated meanwhile", time: time)
  }

  mutating func perform(_ intent: Intent, for batch: DataBatch, time: Int64) -> Outcome {
    // A drain waits for restores that have begun to take services to its node, so it must not keep the rest away.
    var drained: String?
    if case .restore(_, let request) = batch.goal, !batch.finished.isEmpty {
      drained = request.node.flatMap { nodes[$0]?.availability == .drained ? $0 : nil }
    }
    if let drained { nodes.update(drained) { $0.availability = .active } }
    defer { if let drained { nodes.update(drained) { $0.availability = .drained } } }
    return perform(Proposal(request: nil, origin: batch.origin, wallClockMilliseconds: time, intent: intent))
  }

  /// The batch that has changed last is the last, so the oldest result goes first.
  private mutating func store(_ batch: DataBatch) {
    batches = batches.filter { $0.id != batch.id } + [batch]
    let ended = batches.indices.filter { batches[$0].outcome != nil }
    if ended.count > DataBatch.keptResults { batches.remove(at: ended[0]) }
  }

  // MARK: The end of a step

  /// Takes a step's result in the entry that ends it, before a later run can replace it.
  mutating func recordBatches(after proposal: Proposal) {
    let time = proposal.wallClockMilliseconds
    for var batch in batches.running {
      if case .recovery = proposal.intent {
        // Lost entries may have finished it, and the data may have taken writes since.
        batch.outcome = BackupOutcome(.failed, "the cluster was recovered meanwhile")
        store(batch)
      } else if let stack = batch.heldStacks.first(where: { !heldStacks.contains($0) }) {
        drop(stack, from: batch, time: time)
      } else if let step = batch.step, let outcome = outcome(of: step, in: batch) {
        if outcome.verdict == .succeeded {
          batch.finished.append(step)
          batch.warnings += outcome.warnings
          batch.step = nil
        } else if repeats(step, in: batch) {
          batch.repeats += 1
          batch.step = nil
        } else if case .restore = batch.goal, !batch.finished.isEmpty, outcome.verdict != .cancelled {
          // Some services may need only the other volumes.
          batch.skipped.append(step.subject)
          batch.step = nil
        } else {
          batch.outcome = outcome
        }
        store(batch)
      }
    }
  }

  /// The step's outcome, or nil while it runs.
  private func outcome(of step: DataBatch.Step, in batch: DataBatch) -> BackupOutcome? {
    if let move = volumeMoves.values.first(where: { $0.id == step.id }) {
      return move.outcome.map { BackupOutcome($0.verdict, "the move of \(step.subject): \($0.message)") }
    }
    let parts = restores(of: step)
    guard !parts.isEmpty else { return BackupOutcome(.failed, "\(step.subject) was removed meanwhile") }
    guard !parts.contains(where: { $0.runs(step) }) else { return nil }
    var outcome = BackupOutcome(.succeeded, "")
    for part in parts {
      guard let result = part.backups.lastRestore else { continue }
      let subject = "\(volumes.has(part.name) ? "volume" : "database") \(part.name)"
      guard result.outcome.verdict == .succeeded else {
        return BackupOutcome(
          result.outcome.verdict, "\(subject) on \(result.node): \(result.outcome.message)")
      }
      outcome.warnings += result.outcome.warnings.map { "\(subject): \($0)" }
    }
    if parts.count == 1, let name = volumes[step.subject]?.specification.procedure.database,
      batch.heldStacks.isEmpty || databases[name]?.awaitsRecovery != true
    {
      outcome.warnings.append(FailureText(Backups.warning(ofUnmatched: name, volume: step.subject)))
    }
    return outcome
  }

  /// Whether services wait for a restore that a lost node, a failover or an operator's own restore has interrupted.
  private func repeats(_ step: DataBatch.Step, in batch: DataBatch) -> Bool {
    if case .restore = batch.goal, batch.finished.isEmpty { return false }
    return batch.repeats < DataBatch.maximumRepeats
      && restores(of: step).contains { part in
        guard let result = part.backups.lastRestore, result.outcome.verdict == .failed else {
          return part.backups.run?.request.isInPlace == true
        }
        return nodes[result.node]?.health != .ready
          || databases[part.name].map { $0.primary != result.node } == true
      }
  }

  /// The step's volume, its database, or both in this order.
  private func restores(of step: DataBatch.Step) -> [RestoredData] {
    let all =
      volumes.map { RestoredData(name: $0, backups: $1.backups) }
      + databases.map { RestoredData(name: $0, backups: $1.backups) }
    return all.filter { $0.runs(step) || $0.backups.lastRestore?.id == step.id }
  }
}

private struct RestoredData {
  let name: String
  let backups: Backups

  func runs(_ step: DataBatch.Step) -> Bool { backups.run?.id == step.id }
}

extension Database {
  /// Whether the database has `backup:`, and was not restored, adopted or backed up in this cluster.
  var awaitsRecovery: Bool {
    specification.backup != nil && backups.restoredFrom == nil && backups.lastGoodBackup == nil
      && backups.adoptedAt == 0
  }
}

extension Backups {
  /// The warning for a volume that was restored without its `database`.
  public static func warning(ofUnmatched database: String, volume: String) -> String {
    "database \(database) may refer to files that the backup of volume \(volume) lacks"
  }
}
