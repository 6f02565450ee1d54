// A rehearsal begins no backup. Every other write to a repository needs the history that a backup begins: archiving, the
// nodes' marks, expiry and a drill's record. Without a history Postgres discards its finished WAL, so none piles up.

extension State {
  mutating func enter(_ stage: RecoveryStage, of source: String, time: Int64) -> Outcome {
    guard isRehearsal != (stage == .rehearsal) else { return .unchanged }
    switch stage {
    case .rehearsal where stacks.isEmpty: break
    // A repeated command must not silence the site that it has brought back.
    case .rehearsal where settings.recoveryStage == .confirmed && settings.recoveredFrom == source:
      return .unchanged
    case .rehearsal:
      return .refused(
        reason:
          "this cluster has stacks of its own (\(stacks.list(\.self))), whose backups and alerts a rehearsal "
          + "would stop; recover on a new cluster")
    case .confirmed:
      if let stack = heldStacks.first {
        return .refused(
          reason:
            "stack \(stack) does not have its data yet; let `tercet cluster recover` finish, or start the stack "
            + "as it is with `tercet cluster resume \(stack)`")
      }
      recoveredHashes = []
      databases.updateAll { $0.backups.resume(time: time) }
      volumes.updateAll { $0.backups.resume(time: time) }
    }
    return settings.apply(.recovery(stage, of: source), at: appliedIndex)
  }

  /// Why the intent has to wait for the recovery's confirmation; nil if it need not.
  func rehearsalObstacle(to intent: Intent) -> String? {
    guard isRehearsal else { return nil }
    let restraint: String? =
      switch intent {
      // These two only record that the data starts empty.
      case .backup(_, .begin(let request)) where request.kind == .backup && request.startsOver: nil
      case .volume(.backup(let name, .begin(let request)))
      where request.kind == .backup && volumes[name]?.awaitsRestore == true:
        nil
      case .backup(_, .begin(let request)), .volume(.backup(_, .begin(let request))):
        request.kind == .backup ? "writes to no repository" : nil
      case .certificate(_, .renew), .certificate(_, .begin): "orders no certificates"
      case .ingress: "takes no ingress"
      default: nil
      }
    return restraint.map(RecoveryStage.refusal)
  }
}

extension RecoveryStage {
  /// - Parameter restraint: such as `notifies nobody`.
  package static func refusal(_ restraint: String) -> String {
    "a recovered cluster \(restraint) until an admin runs `tercet cluster confirm`"
  }
}

extension DatabaseBackups {
  /// `--start-over` in a rehearsal: the present data needs no restore, and gets its first backup after the confirmation.
  mutating func startOverWithoutBackup(_ name: String) -> Outcome {
    guard databases[name]?.specification.backup != nil else {
      return .refused(reason: "there is no database \(name.prefix(63)) with `backup:`")
    }
    databases.update(name) { [log] in
      $0.backups.adoptedAt = log.index
      $0.backups.startOver()
    }
    return .accepted
  }
}

extension Backups {
  /// Data that was neither restored nor adopted gains no right to the repository.
  fileprivate mutating func resume(time: Int64) {
    if isGuest { startOver() }
    if awaitedSinceMilliseconds != nil { awaitedSinceMilliseconds = time }
  }
}
