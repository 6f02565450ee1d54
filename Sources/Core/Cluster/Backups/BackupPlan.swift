/// All backup work of one node. The driver starts missing runs, and stops unlisted ones and deletes their
/// files.
public struct BackupPlan: Hashable, Sendable {
  public var work: [BackupWork] = []
  /// The tokens of restored data that a database is about to start from.
  public var seeds: [String] = []
  /// The databases with backups. The keys of any other are deleted from the node.
  public var databases: [String] = []
  public var archives: [ArchiveWork] = []

  public init() {}
}

/// The WAL archive of a database whose primary is on this node. The node checks it against the repository.
public struct ArchiveWork: Hashable, Sendable {
  public var database: String
  /// Always with a stanza.
  public var settings: BackupSettings
  /// The stanza's last backup succeeded, so the repository must hold one.
  public var expectsBackup = false
  /// The token of a running drill, for which the primary makes a test commit.
  public var drill: String?

  public init(database: String, settings: BackupSettings) {
    self.database = database
    self.settings = settings
  }
}

/// A node's part of a `BackupRun`.
public struct BackupWork: Hashable, Sendable {
  public var token: String
  public var request: BackupRequest
  /// `Database.effectiveSpecification`; it has `backup`.
  public var specification: DatabaseSpecification
  public var formerStanzas: [String] = []
  public var ownsRepository = false
  /// A drill must find the primary's test commit in the restored data.
  public var awaitsTestCommit = false

  public init(token: String, request: BackupRequest, specification: DatabaseSpecification) {
    self.token = token
    self.request = request
    self.specification = specification
  }
}

/// A node's observation of a database's archiving and of its own run.
public struct BackupObservation: Hashable, Sendable {
  /// The token of the run that `progress` and `outcome` belong to; empty if there is none.
  public var token = ""
  /// For operators, such as `copying files: 40%`.
  public var progress = ""
  /// Nil while the run goes on.
  public var outcome: BackupOutcome?
  /// Why the last WAL segment was not archived; nil if it was.
  public var archiveFailure: String?
  /// The last backup and the WAL after it do not reach the present.
  public var hasGap = false
  /// The gap as the repository shows it; nil if only the archive command has reported one.
  public var gapReason: String?
  /// The newest WAL segment that was seen in the repository.
  public var confirmedSegment: String?
  /// The label of the newest backup, if it found pages with wrong checksums.
  public var backupWithBadPages: String?

  public init() {}
}

extension ResourceID.Kind {
  public static var backups: Self { Self("backups", failure: .backupFailed) }
}

extension ResourceID {
  public static var backups: Self { Self(kind: .backups, name: nil) }
}
