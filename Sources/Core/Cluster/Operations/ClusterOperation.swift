public import Timing

/// Work that takes several log entries. It is not stored: `State.operations` derives it from each resource's own state,
/// and that resource's controller moves it on.
public struct ClusterOperation: Hashable, Sendable {
  /// The raw values are shown to operators, and are part of the JSON.
  public enum Kind: String, CaseIterable, Hashable, Sendable {
    case rollout
    case jobRun = "job-run"
    case switchover
    case failover
    case databaseRestart = "database-restart"
    case databaseReinit = "database-reinit"
    case databaseUpgrade = "database-upgrade"
    case upgradeRollback = "upgrade-rollback"
    case parameterCheck = "parameter-check"
    case vacuum
    case databaseBackup = "database-backup"
    case databaseDrill = "database-drill"
    case databaseRestore = "database-restore"
    case databaseCopy = "database-copy"
    case volumeBackup = "volume-backup"
    case volumeDrill = "volume-drill"
    case volumeRestore = "volume-restore"
    /// A restore of a volume, which is the subject, and its database.
    case jointRestore = "joint-restore"
    case volumeMove = "volume-move"
    /// One attempt to fill a shared volume.
    case volumeSharing = "volume-sharing"
    /// The goals of a `DataBatch`. Commas separate several subjects.
    case recovery, evacuation
    case restoreBatch = "restore-batch"
    case moveBatch = "move-batch"
    /// A hold that no other operation owns.
    case stackHold = "stack-hold"
    case ingressMove = "ingress-move"
    case certificateOrder = "certificate-order"
    case managerChange = "manager-change"
    /// A drain, which is listed while the drained node has a task, a primary or an ingress.
    case drain
  }

  /// An operation's identity, which is the same in every phase and on every manager, such as
  /// `volume-move:shop/zeo:812`.
  public struct ID: Hashable, Sendable {
    public var kind: Kind
    /// The name of a service, database, volume, stack, certificate or node.
    public var subject: String
    /// The number tells the operation from earlier ones: mostly the index of the entry that began it. 0 if
    /// the state records nothing of the kind.
    public var number: UInt64

    public init(_ kind: Kind, _ subject: String, _ number: UInt64 = 0) {
      self.kind = kind
      self.subject = subject
      self.number = number
    }
  }

  public enum Resource: Hashable, Sendable {
    /// A database's servers and their roles.
    case database(String)
    /// A database's one backup, drill or restore.
    case backups(database: String)
    /// A volume, by its name in Docker, or its host path.
    case volume(String)
    /// A stack, which is claimed while all its services are stopped.
    case stack(String)
  }

  /// The time limit of one or several phases.
  ///
  /// The log stores the time that is used up, as the leaders measure it with their monotonic clocks. A time of day
  /// would end the operation early or never, once a leader's wall clock is wrong.
  public struct Deadline: Hashable, Sendable {
    /// The key in `State.elapsedTimes`.
    public var key: String
    public var limit: Duration
    public var elapsed: Duration

    public var remaining: Duration { Duration(nanoseconds: max(0, limit.nanoseconds - elapsed.nanoseconds)) }
  }

  public var id: ID
  /// The phase, for display; no decision reads it.
  public var phase: String
  /// No other operation that claims or needs one of these begins, unless it takes precedence.
  public var claims: [Resource] = []
  /// The nodes that do the operation's work, or to which its stopped services return.
  public var nodes: [String] = []
  /// The origin of the entry that began it, such as `operator/ana`; nil if the history does not have that entry.
  public var owner: String?
  public var deadline: Deadline?
  public var stopsServices = false
  /// The held stacks that the operation will release.
  public var heldStacks: [String] = []
  /// True once the operation's new data is in force, so it cannot be cancelled any more.
  public var isIrreversible = false

  public var kind: Kind { id.kind }
  public var subject: String { id.subject }
  public var isCancellable: Bool { !isIrreversible && id.cancellation != nil }
}

extension ClusterOperation.ID: LosslessStringConvertible {
  public init?(_ text: String) {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    guard (2...3).contains(parts.count), let kind = ClusterOperation.Kind(rawValue: parts[0]),
      !parts[1].isEmpty, let number = parts.count == 3 ? UInt64(parts[2]) : 0
    else { return nil }
    self.init(kind, parts[1], number)
  }

  public var description: String { "\(kind.rawValue):\(subject)" + (number == 0 ? "" : ":\(number)") }
}

extension ClusterOperation.Resource: CustomStringConvertible {
  public var description: String {
    switch self {
    case .database(let name): "database \(name)"
    case .backups(let name): "backups of \(name)"
    case .volume(let source): "volume \(source)"
    case .stack(let name): "stack \(name)"
    }
  }
}
