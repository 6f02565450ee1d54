// The rules by which operations excluded each other below `FeatureLevel.listsOperations`. Released logs replay with
// them, so they never change. `State+Admission.swift` has the present rule.

extension State {
  /// The refusal of an intent because of another operation; nil if there is none.
  func releasedConflict(of intent: Intent) -> String? {
    switch intent {
    case .databaseChange(let name, let change):
      return databases[name]?.conflict(of: change).map { "database \(name): \($0)" }
    case .backup(let name, .begin(let request)):
      guard let database = databases[name],
        database.specification.backup != nil || request.source != nil && request.isInPlace
      else { return nil }
      return database.backups.conflict(of: request, for: name).map { "database \(name): \($0)" }
    case .volume(.backup(let name, .begin(let request))):
      guard let volume = volumes[name], volume.specification.backup != nil else { return nil }
      let move = volumeMoves.first {
        request.diagnostic == nil && request.source == nil && $1.isTransferring
          && $1.storage.contains { $0.source == volume.specification.source }
      }
      return
        (volume.backups.conflict(of: request, for: name) ?? move.map { "\($0.0) is moving; wait for that" })
        .map { "volume \(name): \($0)" }
    case .volume(.move(let name, _)):
      return volumeMoves.values.first { $0.isTransferring && $0.services.contains(name) }.map {
        "\(name) is moving to node \($0.to); wait for it, or run `tercet move \(name) --cancel`"
      }
    default: return nil
    }
  }
}

// The resources ask the following after checks of their own, because the first reason is the one that is stored.

extension DatabaseBackups {
  func releasedConflict(ofRestoring database: Database) -> String? {
    log.level < .listsOperations ? database.upgradeConflict : nil
  }

  /// Unlike the others, it also ends a copy that has begun.
  func releasedConflict(ofCopying original: Database) -> String? {
    guard log.level < .listsOperations,
      isStoppedForRestore(stack: original.stack) || heldStacks.contains(original.stack)
    else { return nil }
    return "the stack of \(original.specification.name) is being restored; try again later"
  }
}

extension Storage {
  func hasReleasedConflict(ofMoving volume: VolumeState) -> Bool {
    log.level < .listsOperations && volume.backups.run?.request.kind == .restore
  }
}

extension Database {
  fileprivate var upgradeConflict: String? {
    upgrade?.isUnderWay == true
      ? "it is being upgraded; wait, or run `tercet db upgrade \(specification.name) --cancel`" : nil
  }

  /// The conditions on each case let the database's own refusals go first.
  fileprivate func conflict(of change: DatabaseChange) -> String? {
    switch change {
    case .pause: return upgradeConflict
    case .restart(let nodes) where !isPaused && primary != nil && nodes.allSatisfy(members.contains):
      guard let request, request.kind == .reinit, members.contains(where: request.nodes.contains) else {
        return nil
      }
      return "\(request.nodes.joined()) is being reinitialized; try again afterwards"
    case .maintenance(.upgrade(let version, _)) where !isPaused && DatabaseUpgrade.versions.contains(version):
      if let upgradeConflict { return upgradeConflict }
      if backups.run?.request.isInPlace == true { return "it is being restored; try again afterwards" }
      guard request != nil, upgrade?.keepsData != true, hasAllCopies else { return nil }
      return "a restart or a copy is in progress; try again afterwards"
    default: return nil
    }
  }
}

extension Backups {
  fileprivate func conflict(of request: BackupRequest, for name: String) -> String? {
    guard let run else { return nil }
    let isStuck = run.phase == .opening && request.node != nil
    if request.kind == .restore, run.request.kind != .restore || isStuck { return nil }
    return "a \(run.request.kind) is running; wait for it, or run `tercet backup cancel \(name)`"
  }
}
