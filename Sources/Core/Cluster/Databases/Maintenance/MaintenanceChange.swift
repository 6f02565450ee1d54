public import Raft

/// A step of a database's upgrade or vacuum. The index in the leader's decisions is the upgrade's.
public enum MaintenanceChange: Hashable, Sendable {
  // MARK: Operators
  case upgrade(to: Int, onlyChecks: Bool)
  case cancelUpgrade
  case rollBackUpgrade
  case finishUpgrade
  // MARK: Decisions of the leader
  /// All members have passed the checks.
  case checked(Index, from: Int)
  /// The converted data becomes the database.
  case converted(Index, systemIdentifier: UInt64)
  /// The old data on this node becomes the database again.
  case rolledBack(Index, node: String)
  /// The upgrade, or the requested rollback, is abandoned.
  case failed(Index, reason: FailureText)
  /// A recovery has lost the entries of this upgrade, and its node has the upgraded data in use.
  case adopted(DatabaseUpgrade)
  case vacuum(VacuumRun)

  var summary: String {
    switch self {
    case .upgrade(let version, let onlyChecks):
      "\(onlyChecks ? "check an upgrade" : "upgrade") to Postgres \(version)"
    case .cancelUpgrade: "cancel the upgrade"
    case .rollBackUpgrade: "roll the upgrade back"
    case .finishUpgrade: "finish the upgrade"
    case .checked: "the upgrade's checks have passed"
    case .adopted(let upgrade): "the upgraded data on \(upgrade.node) is in force again"
    case .converted: "the upgraded data is in force"
    case .rolledBack(_, let node): "the old data on \(node) is in force again"
    case .failed(_, let reason): "upgrade or rollback abandoned: \(reason.encoded)"
    case .vacuum(let run): run.finishedAt == nil ? "vacuum large objects" : "large objects vacuumed"
    }
  }

  /// The reason under which the database's history lists it; nil if it does not change the mode.
  var transitionReason: DatabaseTransition.Reason? {
    switch self {
    case .converted, .adopted: .upgraded
    case .rolledBack: .upgradeRolledBack
    default: nil
    }
  }
}

extension Database {
  /// Returns the reason for a refusal, or nil after it has made the change.
  mutating func take(_ change: MaintenanceChange, at index: Index) -> String? {
    switch change {
    case .upgrade(let version, let onlyChecks): return beginUpgrade(to: version, onlyChecks, at: index)
    case .cancelUpgrade:
      guard let upgrade, upgrade.isUnderWay else { return "no upgrade is being checked or converted" }
      return abandonUpgrade(upgrade.id, because: "it was cancelled")
    case .rollBackUpgrade:
      guard upgrade?.phase == .upgraded, replacedIdentifier == upgrade?.oldIdentifier else {
        return "no data from before an upgrade is kept"
      }
      if let refusalWhilePaused { return refusalWhilePaused }
      upgrade?.wantsRollback = true
      upgrade?.failure = nil
    case .finishUpgrade:
      guard upgrade?.keepsData == true, upgrade?.wantsRollback == false else {
        return "no upgrade keeps any data"
      }
      guard hasAllCopies else { return "it is \(mode.summary); try again when it is replicated" }
      upgrade?.phase = .finished
      upgrade?.failure = nil
    case .checked(let id, let version):
      guard var next = activeUpgrade, next.id == id, next.phase == .checking else { return Self.outdated }
      if !next.onlyChecks { epoch += 1 }
      next.phase = next.onlyChecks ? .checked : .converting
      next.from = version
      next.epoch = epoch
      upgrade = next
    case .converted(let id, let identifier):
      guard var next = activeUpgrade, next.id == id, next.phase == .converting else { return Self.outdated }
      next.phase = .upgraded
      next.newIdentifier = identifier
      replaceData(by: identifier, version: next.to, on: next.node, next)
    case .adopted(var next):
      guard isInDoubt, next.epoch == epoch, next.oldIdentifier == systemIdentifier else {
        return Self.outdated
      }
      next.id = index
      next.phase = .upgraded
      replaceData(by: next.newIdentifier, version: next.to, on: next.node, next)
    case .rolledBack(let id, let node):
      guard var next = upgrade, next.id == id, next.wantsRollback else { return Self.outdated }
      next.phase = .rolledBack
      next.wantsRollback = false
      replaceData(by: next.oldIdentifier, version: next.from, on: node, next)
    case .failed(let id, let reason): return abandonUpgrade(id, because: reason)
    case .vacuum(let run): vacuum = run
    }
    return nil
  }

  private static let outdated = "its upgrade has moved on"

  var hasAllCopies: Bool {
    switch mode {
    case .sync: lineage.completeness == .complete
    case .solo: specification.zones.count < 2
    default: false
    }
  }

  private mutating func beginUpgrade(to version: Int, _ onlyChecks: Bool, at index: Index) -> String? {
    guard DatabaseUpgrade.versions.contains(version) else {
      return "\(version) is not a major version of Postgres"
    }
    if let refusalWhilePaused { return refusalWhilePaused }
    if upgrade?.keepsData == true {
      return "its last upgrade still keeps data; run `tercet db upgrade \(specification.name) --finish` first"
    }
    guard hasAllCopies, let primary, let systemIdentifier else {
      return "it is \(mode.summary); try again when it is replicated"
    }
    upgrade = DatabaseUpgrade(
      id: index, to: version, node: primary, epoch: epoch, oldIdentifier: systemIdentifier)
    upgrade?.onlyChecks = onlyChecks
    let secondary = members.dropFirst().first
    upgrade?.secondary = secondary
    return nil
  }

  private mutating func abandonUpgrade(_ id: Index, because reason: FailureText) -> String? {
    guard var next = upgrade, next.id == id, next.isUnderWay || next.wantsRollback else {
      return Self.outdated
    }
    // A step of the new epoch ends the conversion.
    if activeUpgrade?.phase == .converting { epoch += 1 }
    if next.isUnderWay { next.phase = .failed }
    next.wantsRollback = false
    next.failure = reason
    upgrade = next
    return nil
  }

  /// The secondary's data is that of the other version, so it may no longer be promoted.
  private mutating func replaceData(
    by identifier: UInt64, version: Int, on node: String, _ next: DatabaseUpgrade
  ) {
    epoch += 1
    mode = .solo(primary: node)
    systemIdentifier = identifier
    majorVersion = version
    request = nil
    upgrade = next
  }
}
