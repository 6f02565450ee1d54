public import Raft

/// The last upgrade of a database to a new major version of Postgres.
///
/// The primary converts a copy of its data. Until that copy is committed, the database keeps its mode and its system
/// identifier, so every failure ends with the old version serving, on either node.
public struct DatabaseUpgrade: Hashable, Sendable {
  public enum Phase: UInt64, Hashable, Sendable {
    /// The members test the new programs while the database serves.
    case checking = 0
    /// The primary is stopped and runs `pg_upgrade`.
    case converting = 1
    /// The new version is in force. The members keep the old data.
    case upgraded = 2
    /// The old data is in force again. The members keep the new version's.
    case rolledBack = 3
    /// The kept data is to be deleted.
    case finished = 4
    case failed = 5
    /// Only the checks were asked for, and they have passed.
    case checked = 6
  }

  public static let versions = 10...999

  /// The index of the request.
  public var id: Index
  public var phase = Phase.checking
  /// 0 until the checks have passed.
  public var from = 0
  public var to: Int
  public var onlyChecks = false
  /// The primary, which converts.
  public var node: String
  /// The synchronous secondary at that time; nil for a database in one zone.
  public var secondary: String?
  /// The database's epoch when the phase began. Any other step of the database ends the checks or the conversion.
  public var epoch: UInt64
  public var oldIdentifier: UInt64
  /// How far the old data's acknowledged commits reach. A node that has returned from a snapshot has less.
  public var oldPosition: WALPosition?
  /// 0 until the conversion is committed.
  public var newIdentifier: UInt64 = 0
  /// An operator has asked for the old data; the leader has to find a node that has it.
  public var wantsRollback = false
  /// Why the upgrade, or the last rollback, has failed.
  public var failure: FailureText?

  public init(id: Index, to: Int, node: String, epoch: UInt64, oldIdentifier: UInt64) {
    self.id = id
    self.to = to
    self.node = node
    self.epoch = epoch
    self.oldIdentifier = oldIdentifier
  }

  public var isUnderWay: Bool { phase == .checking || phase == .converting }
  public var keepsData: Bool { phase == .upgraded || phase == .rolledBack }
}

/// The last scheduled vacuum of a database's large objects. Times are Unix seconds by the leader's clock.
public struct VacuumRun: Hashable, Sendable {
  /// It also identifies the run.
  public var startedAt: Int64
  public var finishedAt: Int64?

  public init(startedAt: Int64, finishedAt: Int64? = nil) {
    self.startedAt = startedAt
    self.finishedAt = finishedAt
  }
}

extension Database {
  /// The upgrade, while the members are to work on its checks or its conversion.
  public var activeUpgrade: DatabaseUpgrade? {
    upgrade.flatMap { $0.isUnderWay && $0.epoch == epoch ? $0 : nil }
  }

  /// The system identifier of the data that an upgrade or its rollback has replaced; nil if there is none.
  public var replacedIdentifier: UInt64? {
    guard let upgrade, upgrade.newIdentifier != 0 else { return nil }
    if systemIdentifier == upgrade.newIdentifier { return upgrade.oldIdentifier }
    return systemIdentifier == upgrade.oldIdentifier ? upgrade.newIdentifier : nil
  }
}
