public import Raft

/// The replicated state of the backups, drills and restores of one database or volume.
///
/// Each unbroken history of the data has a pgBackRest stanza of its own, a *generation*. A restore, a forced takeover, a
/// recovery of the cluster and a major upgrade each begin a new one. So two histories never share an archive, and their
/// timeline numbers cannot collide.
/// A volume's histories are tags in its restic repository, and are called stanzas here too.
public struct Backups: Hashable, Sendable {
  /// The generation of backups, or nil until a backup begins. No WAL is archived before that, because nothing
  /// could use it.
  public var generation: BackupGeneration?
  /// The stanzas of this database's earlier generations, oldest first. They expire after the current one's first backup.
  public var formerStanzas: [String] = []
  /// The `BackupSettings.location` that this state describes.
  public var location = ""
  /// Whether backups may be written beside those of other histories. A new, empty database must not become the latest
  /// state of a repository from which it was meant to be restored.
  public var ownsRepository = false
  /// The archive may have a gap, so a backup is due whatever the schedule says.
  public var needsBackup = false
  /// A drill has found damage, so the next backup must not build on earlier ones.
  public var needsFull = false
  /// Backups that failed since the last good one.
  public var failures = 0
  /// The drill schedule counts from here until the first drill; milliseconds since 1970.
  public var firstBackupMilliseconds: Int64 = 0
  public var run: BackupRun?
  public var lastBackup: BackupResult?
  public var lastGoodBackup: BackupResult?
  public var lastDrill: BackupResult?
  public var lastGoodDrill: BackupResult?
  public var lastRestore: BackupResult?
  /// Restored data that the database starts from, instead of an empty one.
  public var seed: RestoreSeed?
  /// The entry that stopped the stack's tasks for the last in-place restore; 0 if there was none.
  public var stoppedAt: Index = 0
  /// The owners of further histories that count as the database's own, the nearest first: those that an imported export
  /// named, and those that it was restored from. Their backups never expire from here.
  public var ancestors: [BackupOwner] = []
  /// Where the data of the last in-place restore came from.
  public var restoredFrom: RestoreOrigin?
  /// The entry since which the data that the node had counts in place of a restore; 0 if there was none.
  public var adoptedAt: Index = 0
  /// The data was adopted, or restored from another cluster's history. An operator's first backup sets `ownsRepository`.
  public var isGuest = false
  /// Since when the present history has had no backup; nil once it has one.
  public var awaitedSinceMilliseconds: Int64?
  /// The restore gap, only for a volume.
  public var gap: RestoreGap?

  public init() {}
}

public struct BackupGeneration: Hashable, Sendable {
  public var stanza: String
  public var systemIdentifier: UInt64
  /// A hash of the passphrase: a stanza cannot change its encryption.
  public var cipher: UInt64

  public init(stanza: String, systemIdentifier: UInt64, cipher: UInt64) {
    self.stanza = stanza
    self.systemIdentifier = systemIdentifier
    self.cipher = cipher
  }
}

/// The parameters of a backup, drill or restore.
public struct BackupRequest: Hashable, Sendable {
  public enum Kind: UInt64, Hashable, Sendable, CustomStringConvertible {
    case backup = 0
    /// A drill restores into a scratch server, checks it and deletes it.
    case drill = 1
    case restore = 2

    public var description: String {
      switch self {
      case .backup: "backup"
      case .drill: "drill"
      case .restore: "restore"
      }
    }
  }

  public var kind: Kind
  /// A backup that does not build on an earlier one.
  public var isFull = false
  /// A backup that begins a new history beside the repository's others.
  public var startsOver = false
  /// The backup that a drill or a restore begins with; nil for the newest that fits.
  public var label: String?
  /// The stanza that a drill or a restore reads; nil for the database's own.
  public var history: String?
  /// A restore replays the commits up to this time, in milliseconds since 1970; nil for all.
  public var targetMilliseconds: Int64?
  /// A restore replays only what the backup needs to be consistent.
  public var stopsAtBackup = false
  /// The new database that a restore creates, or empty for a directory beside a volume; nil replaces the own data.
  public var copy: String?
  /// The new database's port; nil for the next free one.
  public var port: Int?
  /// The node that restores; nil for the primary's.
  public var node: String?
  /// The data that an in-place restore reads; nil for the database's own.
  public var source: CopySource?
  /// A volume's restore on another node may leave behind its services' volumes that have no backup.
  public var abandonsData = false
  /// A volume's restore takes the intact files of a damaged backup.
  public var salvages = false
  /// A volume is restored in place together with its `database`; a database, to match its restored volumes.
  public var isJoint = false
  /// Where a database's restore ends: see `aim(at:)`.
  public var point: RestorePoint?

  public init(_ kind: Kind) { self.kind = kind }

  public var isInPlace: Bool { kind == .restore && copy == nil }
}

/// The one backup, drill or restore that a database has at a time.
public struct BackupRun: Hashable, Sendable {
  public enum Phase: UInt64, Hashable, Sendable {
    /// The node works. A restore builds its data beside the live database, which stays as it is.
    case working = 0
    /// The restored data is ready, and the stack's tasks are being stopped.
    case stopping = 1
    /// The restored data is being started. An in-place restore renames the old data directory and cannot be
    /// cancelled.
    case opening = 2
    // MARK: Only for volumes and joint restores
    /// The services are stopped, and the node copies what has changed.
    case lastPass = 7
    /// The services run again, and the node completes the backup.
    case finishing = 8
    /// A backup waits for a job or for its database's backup; a database's restore, for its volume to be staged.
    case waiting = 9
    /// The database's primary makes a restore point.
    case marking = 10
    /// The marking is repeated after the services have stopped.
    case lastMarking = 11
    /// The volume's restored data waits for the database's.
    case staged = 12

    public var isMarking: Bool { self == .marking || self == .lastMarking }
    /// The phases that a volume's `time_limit` bounds together.
    public var keepsServicesStopped: Bool { self == .stopping || self == .lastMarking || self == .lastPass }
  }

  /// The index of the entry that began it.
  public var id: Index
  /// Unlike the index, it is unique across clusters and recoveries. It names the run's files.
  public var token: String
  public var request: BackupRequest
  public var node: String
  public var startedMilliseconds: Int64
  public var phase = Phase.working
  /// The node's description of the restored data, after `working`.
  public var message: FailureText = ""
  /// The value of `BackupOutcome.origin`, after `working`.
  public var origin: RestoreOrigin?
  /// The restore point of the volume's backup which is made or restored.
  public var restorePoint: RestorePoint?
  /// The warnings of the phases so far.
  public var warnings: [FailureText] = []

  public init(id: Index, token: String, request: BackupRequest, node: String, startedMilliseconds: Int64) {
    self.id = id
    self.token = token
    self.request = request
    self.node = node
    self.startedMilliseconds = startedMilliseconds
  }
}

/// How a node's work on a run has ended.
public struct BackupOutcome: Hashable, Sendable {
  public enum Verdict: UInt64, Hashable, Sendable {
    case failed = 0
    case succeeded = 1
    /// The repository's content cannot be restored.
    case damaged = 2
    /// The repository holds another history, and `Backups.ownsRepository` is false.
    case foreignRepository = 3
    case cancelled = 4
  }

  public var verdict: Verdict
  /// The message for operators; it holds no secret.
  public var message: FailureText
  /// The backup that a drill has checked, or that was made of a volume.
  public var label: String?
  /// The stanzas of earlier generations have been deleted.
  public var hasExpiredFormer = false
  /// The origin of a restore that succeeded, from `FeatureLevel.recordsBackupOrigins`.
  public var origin: RestoreOrigin?
  /// The restore point of the volume's backup which was made or restored.
  public var restorePoint: RestorePoint?
  /// The flaws of a run that has succeeded. Those of a backup are a problem until the next one.
  public var warnings: [FailureText] = []

  public init(_ verdict: Verdict, _ message: FailureText) {
    self.verdict = verdict
    self.message = message.prefix(800)
  }
}

/// A run that has ended.
public struct BackupResult: Hashable, Sendable {
  public var id: Index
  public var node: String
  public var startedMilliseconds: Int64
  public var endedMilliseconds: Int64
  public var outcome: BackupOutcome

  public init(
    id: Index, node: String, startedMilliseconds: Int64, endedMilliseconds: Int64, outcome: BackupOutcome
  ) {
    self.id = id
    self.node = node
    self.startedMilliseconds = startedMilliseconds
    self.endedMilliseconds = endedMilliseconds
    self.outcome = outcome
  }
}

/// Restored data that waits on a node.
public struct RestoreSeed: Hashable, Sendable {
  public var node: String
  /// The value of `BackupRun.token`.
  public var token: String
  public var isInPlace: Bool

  public init(node: String, token: String, isInPlace: Bool) {
    self.node = node
    self.token = token
    self.isInPlace = isInPlace
  }
}

/// An intent about one database's backups.
public enum BackupChange: Hashable, Sendable {
  /// Begins a run. The request comes from an operator, or from the leader when one is due.
  case begin(BackupRequest)
  case cancel
  /// From `tercet cluster import`: the histories of the exported database are this one's.
  case inherit([BackupOwner])
  // MARK: Decisions of the leader
  /// The node's work has ended, or the run is abandoned.
  case finish(run: Index, BackupOutcome)
  /// The stack's tasks have stopped: the restored data replaces the database's.
  case replace(run: Index)
  /// No more WAL may go into the stanza.
  case diverge(ArchiveConflict)

  var summary: String {
    switch self {
    case .begin(let request) where request.isJoint: "restore in place, so that rows and files match"
    case .begin(let request) where request.kind == .restore:
      request.source.map { "replace its data with a copy of \($0.database)" }
        ?? request.copy.map { $0.isEmpty ? "restore beside it" : "restore into \($0)" } ?? "restore in place"
    case .begin(let request): "begin a \(request.kind)"
    case .cancel: "cancel the backup, drill or restore"
    case .finish(let run, let outcome):
      "run \(run) \(outcome.verdict == .succeeded ? "succeeded" : "failed"): \(outcome.message.encoded)"
    case .replace(let run): "the restored data of run \(run) replaces its data"
    case .inherit(let owners): "its backups are those of cluster \(owners.first?.cluster ?? "")"
    case .diverge(let conflict): "stop archiving: \(conflict)"
    }
  }
}

extension Database {
  /// The specification for drivers, with the stanza to archive into.
  public var effectiveSpecification: DatabaseSpecification {
    var result = specification
    result.backup?.stanza = backups.generation?.stanza
    return result
  }
}
