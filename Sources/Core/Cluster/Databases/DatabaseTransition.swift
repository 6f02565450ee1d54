public import Raft

/// One change of a database's mode, as `tercet db history` shows it.
public struct DatabaseTransition: Hashable, Sendable {
  public enum Reason: UInt64, Hashable, Sendable, CustomStringConvertible {
    case requested = 1
    case primaryLost, primaryManagerLost, primaryDown, primaryHung, primaryDiskFull
    case secondaryLost, drained, slowShutdown, switchoverAbandoned
    case primaryDamaged, secondaryDamaged, promotionAbandoned, primaryBehind
    case zonesChanged, nodeRemoved, zonesCut
    case outsideUnreachable = 58
    case upgraded, upgradeRolledBack

    public var description: String {
      switch self {
      case .requested: "requested by an operator"
      case .primaryLost: "the primary's node is unreachable"
      case .primaryManagerLost: "the primary's manager did not return within the grace period"
      case .primaryDown: "the primary's server is down"
      case .primaryHung: "the primary's server is hung"
      case .primaryDiskFull: "the primary's disk is full"
      case .secondaryLost: "the secondary stopped following"
      case .drained: "the node is drained"
      case .slowShutdown: "the old primary is slow to shut down"
      case .switchoverAbandoned: "the switchover was abandoned"
      case .primaryDamaged: "the primary's data is damaged"
      case .secondaryDamaged: "the secondary's data is damaged"
      case .promotionAbandoned: "the promotion did not finish and was abandoned"
      case .primaryBehind: "the primary's data lacks commits that its secondary has"
      case .zonesChanged: "the stack file no longer names the zone"
      case .nodeRemoved: "the node was removed"
      case .zonesCut: "the zones are cut from each other, and the secondary's serves the site"
      case .outsideUnreachable: "the primary's zone has lost its connection to the outside"
      case .upgraded: "upgraded to a new major version"
      case .upgradeRolledBack: "the upgrade was rolled back"
      }
    }
  }

  /// Transitions kept for each database.
  public static let capacity = 100

  public var index: Index
  public var wallClockMilliseconds: Int64
  public var epoch: UInt64
  public var mode: Database.Mode
  /// The transition's reason, or nil for a routine step.
  public var reason: Reason?

  public init(index: Index, wallClockMilliseconds: Int64, epoch: UInt64, mode: Database.Mode, reason: Reason?)
  {
    self.index = index
    self.wallClockMilliseconds = wallClockMilliseconds
    self.epoch = epoch
    self.mode = mode
    self.reason = reason
  }
}

extension DatabaseMap {
  /// Records the mode that an accepted intent has left its database in.
  mutating func recordTransition(after proposal: Proposal, at index: Index) {
    let name: String
    var reason: DatabaseTransition.Reason? = .requested
    switch proposal.intent {
    case .database(let step):
      name = step.database
      reason = step.reason
    case .adoption(.database(let found, _)): name = found.name
    case .promote(let database), .takeOver(let database, _), .databaseChange(let database, .reinit),
      .databaseChange(let database, .cancelReinit):
      name = database
    case .databaseChange(let database, .maintenance(let change)) where change.transitionReason != nil:
      name = database
      reason = change.transitionReason
    default: return
    }
    update(name) { database in
      database.transitions.append(
        DatabaseTransition(
          index: index, wallClockMilliseconds: proposal.wallClockMilliseconds, epoch: database.epoch,
          mode: database.mode, reason: reason))
      if database.transitions.count > DatabaseTransition.capacity { database.transitions.removeFirst() }
    }
  }
}
