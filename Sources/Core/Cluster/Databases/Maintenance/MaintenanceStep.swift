public import Raft

/// A node's work for an upgrade, a vacuum or a planned stop. Indices are the upgrade's.
public enum MaintenanceStep: Hashable, Sendable, CustomStringConvertible {
  /// Tests the new programs, the parameters and the free space, and on the primary the data. Refused if any fails.
  case check(Index, version: Int)
  /// Stops the primary and converts a copy of its data. Refused if that fails.
  case convert(Index, version: Int)
  /// Ends an abandoned conversion and deletes its files.
  case cleanUp
  /// Stops the server on the data with this system identifier, and moves that data out of use without
  /// deleting it. If the node has the database's current data in another directory, it switches to that.
  case exchange(retiring: UInt64)
  /// Deletes the kept data with this system identifier.
  case discard(UInt64)
  /// Gives the profile's tables their autovacuum settings.
  case tuneTables
  case vacuum(startedAt: Int64)
  /// Writes a checkpoint ahead of a `PlannedStop`.
  case checkpoint
  /// Ends the sessions for which a standby's replay waits.
  case endBlockingReaders

  /// Whether it runs beside the steps of replication, and leaves the server and its data directory alone.
  public var isBackground: Bool {
    switch self {
    case .check, .discard, .tuneTables, .vacuum, .checkpoint, .endBlockingReaders: true
    case .convert, .cleanUp, .exchange: false
    }
  }

  /// To be followed by the database's name.
  public var description: String {
    switch self {
    case .check(_, let version): "check Postgres \(version) for"
    case .convert(_, let version): "convert to Postgres \(version)"
    case .cleanUp: "delete the conversion of"
    case .exchange: "exchange the data of"
    case .discard: "delete the kept data of"
    case .tuneTables: "tune the tables of"
    case .vacuum: "vacuum the large objects of"
    case .checkpoint: "write a checkpoint of"
    case .endBlockingReaders: "end the queries that block the replay of"
    }
  }
}

extension DatabaseAction.Step {
  /// The step, if it runs beside those of replication.
  public var background: MaintenanceStep? {
    if case .maintain(let step) = self, step.isBackground { step } else { nil }
  }
}

/// A node's versions of Postgres, and its progress with a database's upgrade and vacuum.
public struct MaintenanceObservation: Hashable, Sendable {
  /// A data directory that is not in use.
  public struct Copy: Hashable, Sendable {
    public var version: Int
    public var systemIdentifier: UInt64

    public init(version: Int, systemIdentifier: UInt64) {
      self.version = version
      self.systemIdentifier = systemIdentifier
    }
  }

  /// How the node's part of a phase has ended. A conversion that succeeds shows in `converted` instead.
  public struct Verdict: Hashable, Sendable {
    public var upgrade: Index
    public var phase: DatabaseUpgrade.Phase
    public var failure: FailureText?

    public init(upgrade: Index, phase: DatabaseUpgrade.Phase, failure: FailureText?) {
      self.upgrade = upgrade
      self.phase = phase
      self.failure = failure
    }
  }

  /// The major versions whose programs the node has, ascending.
  public var installed: [Int] = []
  /// The major version of the data in use; 0 without data.
  public var version = 0
  /// Data that an upgrade or its rollback has replaced.
  public var kept: [Copy] = []
  /// Files of a conversion exist, complete or not.
  public var hasConversion = false
  /// The result of a complete conversion, and the upgrade that it belongs to.
  public var converted: Copy?
  public var convertedFor: Index = 0
  public var verdict: Verdict?
  /// The start of the last `VacuumRun` that the node has carried out; 0 if none.
  public var vacuumed: Int64 = 0

  public init() {}
}

extension DatabaseObservation {
  /// The system identifier of the data in use; nil without data.
  public var systemIdentifier: UInt64? { contents?.systemIdentifier }

  /// Whether the node has this data, but does not use it.
  public func keeps(_ identifier: UInt64?) -> Bool {
    (maintenance.kept + [maintenance.converted].compactMap(\.self)).contains {
      $0.systemIdentifier == identifier
    }
  }
}
