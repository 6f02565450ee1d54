/// All backup work of one node. The driver starts missing runs, and stops unlisted ones and deletes their
/// files.
public struct BackupPlan: Hashable, Sendable {
  public var work: [BackupWork] = []
  /// The tokens of restored data that a database is about to start from.
  public var seeds: [String] = []
  /// The databases with backups or a run. The keys of any other are deleted from the node.
  public var databases: [String] = []
  public var archives: [ArchiveWork] = []
  public var spools: [SpoolWork] = []
  public var repositories: [RepositoryWork] = []

  public init() {}
}

/// The WAL archive of a database whose primary is on this node. The node checks it against the repository.
public struct ArchiveWork: Hashable, Sendable {
  public var database: String
  /// The backup settings, always with a stanza.
  public var settings: BackupSettings
  /// The stanza's last backup succeeded, so the repository must hold one.
  public var expectsBackup = false
  /// The token of a running drill, for which the primary makes a test commit.
  public var drill: String?
  /// The steps of volumes' backups that wait for a restore point.
  public var restorePoints: [String] = []

  public init(database: String, settings: BackupSettings) {
    self.database = database
    self.settings = settings
  }
}

/// The WAL that a former primary on this node has not archived. The node archives it whatever its role is now.
public struct SpoolWork: Hashable, Sendable {
  public var database: String
  public var settings: BackupSettings
  /// The stanzas that may still get WAL.
  public var stanzas: [String]
  /// The node has no role, so no step will start its server or move that WAL out of its data.
  public var isIdle: Bool

  public init(database: String, settings: BackupSettings, stanzas: [String], isIdle: Bool) {
    self.database = database
    self.settings = settings
    self.stanzas = stanzas
    self.isIdle = isIdle
  }
}

/// A node's proof that it shares a database's repository with the other node: in a directory it writes a mark, and finds
/// the other's. In a bucket it finds the stanza.
public struct RepositoryWork: Hashable, Sendable {
  public var database: String
  /// The backup settings, always with a stanza.
  public var settings: BackupSettings
  /// The marks that the other members have reported, by node.
  public var marks: [Setting]

  public init(database: String, settings: BackupSettings, marks: [Setting]) {
    self.database = database
    self.settings = settings
    self.marks = marks
  }
}

/// A stanza holds a WAL file that the primary's data did not write, so the two are different histories.
public struct ArchiveConflict: Hashable, Sendable, CustomStringConvertible {
  public var stanza: String
  public var file: String

  public init(stanza: String, file: String) {
    self.stanza = stanza
    self.file = file
  }

  public var description: String {
    "history \(stanza) in the repository holds WAL that the present data did not write (\(file))"
  }
}

/// The specification of a database or a volume.
public protocol BackupSubject: Hashable, Sendable {
  var backup: BackupSettings? { get }
}

extension DatabaseSpecification: BackupSubject {}

public typealias BackupWork = RunWork<DatabaseSpecification>

/// A node's part of a `BackupRun`.
public struct RunWork<Specification: BackupSubject>: Hashable, Sendable {
  public var token: String
  public var request: BackupRequest
  /// The `effectiveSpecification`; it has `backup`. For a copy, this and the histories below are the source's, which may
  /// have no `backup`.
  public var specification: Specification
  public var formerStanzas: [String] = []
  public var ownsRepository = false
  /// In a rehearsal, a salvage repairs nothing in the repository.
  public var isReadOnly = false
  /// The value of `Backups.owners`, in which this cluster is the first.
  public var owners: [BackupOwner] = []
  public var restoredFrom: RestoreOrigin?
  /// The backup of the last drill that passed. The repository may lack its record of that.
  public var provenLabel: String?
  public var hasFailedDrill = false
  /// The database whose data a copy replaces.
  public var target: Specification?
  /// This node has a server of a copy's source with every commit.
  public var hasSourceServer = false
  /// The result of `DatabaseBackups.neededPoints(of:)`.
  public var neededPoints: [RestorePoint] = []
  /// The result of `DatabaseBackups.newestPoints(of:)`.
  public var volumePoints: [VolumePoint] = []

  public init(token: String, request: BackupRequest, specification: Specification) {
    self.token = token
    self.request = request
    self.specification = specification
  }
}

extension BackupWork {
  /// The database that the run belongs to.
  public var database: String { (target ?? specification).name }

  /// The further restores of a drill: one to each volume's point. A drill of a chosen backup or history has none.
  public var pointDrills: [(volume: String, work: BackupWork)] {
    guard request.kind == .drill, request.label == nil, request.history == nil else { return [] }
    return volumePoints.map {
      var drill = self
      drill.request.aim(at: $0.point)
      drill.volumePoints = []
      return ($0.volume, drill)
    }
  }
}

extension Backups {
  public func work<Specification>(for run: BackupRun, of specification: Specification, in state: State)
    -> RunWork<Specification>
  {
    var work = RunWork(token: run.token, request: run.request, specification: specification)
    work.formerStanzas = formerStanzas
    work.ownsRepository = ownsRepository
    work.owners = owners(in: state.cluster)
    work.restoredFrom = restoredFrom
    work.isReadOnly = state.isRehearsal
    work.provenLabel = lastGoodDrill?.label
    if let verdict = lastDrill?.outcome.verdict, verdict != .succeeded {
      // Another failure may have replaced the record of damage. But without a schedule, no drill may ever follow it.
      work.hasFailedDrill = verdict == .damaged || specification.backup?.drill != nil
    }
    return work
  }
}

/// A node's observation of a database's archiving and of its own run.
public struct BackupObservation: Hashable, Sendable {
  /// The token of the run that `progress` and `outcome` belong to; empty if there is none.
  public var token = ""
  /// The progress for operators, such as `copying files: 40%`.
  public var progress = ""
  /// The run's outcome, or nil while the run goes on.
  public var outcome: BackupOutcome?
  /// Why the last WAL segment was not archived; nil if it was.
  public var archiveFailure: FailureText?
  /// The last backup and the WAL after it do not reach the present.
  public var hasGap = false
  /// The gap as the repository shows it; nil if only the archive command has reported one.
  public var gapReason: String?
  /// The newest WAL segment that was seen in the repository.
  public var confirmedSegment: String?
  /// The label of the newest backup, if it found pages with wrong checksums.
  public var backupWithBadPages: String?
  public var conflict: ArchiveConflict?
  /// How many WAL segments from this node's time as the primary still wait for the repository.
  public var spooledSegments = 0
  /// Why these segments have waited for minutes.
  public var spoolFailure: FailureText?
  /// The random name that this node has last written into the repository: see `RepositoryWork`.
  public var mark: String?
  /// Why this node cannot prove that it shares the repository.
  public var sharingFailure: FailureText?
  /// The answers to `ArchiveWork.restorePoints`.
  public var restorePoints: [VolumeStepReport] = []

  public init() {}
}

extension ResourceID {
  public static let backups = Self(kind: Kind("backups", failure: .backupFailed), name: nil)
}
