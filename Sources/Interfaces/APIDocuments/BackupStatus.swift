public import Cluster

/// The backups of a database or a volume, as the log and its nodes see them. Property names are the JSON keys; times
/// are milliseconds since 1970.
public struct BackupStatus: Hashable, Codable, Sendable {
  public var repository: String
  /// The pgBackRest stanza that takes the WAL; missing until a backup begins.
  public var stanza: String?
  /// Why the primary cannot archive WAL; missing while it can.
  public var archiveFailure: String?
  /// WAL was dropped or is missing, so only times before the gap can be restored until the next backup.
  public var hasGap = false
  /// The gap as the repository shows it.
  public var gapReason: String?
  /// The newest WAL segment that the primary has seen in the repository.
  public var confirmedSegment: String?
  /// The label of the newest backup, if it found pages with wrong checksums.
  public var backupWithBadPages: String?
  /// How many WAL segments wait for the repository on former primaries; missing if none does.
  public var spooledSegments: Int?
  /// Why the database's nodes cannot prove that they share the repository; missing while nothing speaks against it.
  public var sharingFailure: String?
  /// The backup, drill or restore in progress.
  public var running: Run?
  public var lastBackup: Result?
  public var lastGoodBackup: Result?
  public var lastDrill: Result?
  public var lastGoodDrill: Result?
  public var lastRestore: Result?
  /// `STANZA/LABEL` of the backup that the last restore in place began with. For the cluster itself: of the newest
  /// export at its recovery, until it has stored its own.
  public var restoredFrom: String?
  /// How late the backup is and what it waits for, worded for people. Missing unless it is overdue.
  public var overdue: String?
  /// For a volume: the others with backups that a restore on another node takes along. Missing if there are none.
  public var connectedVolumes: [String]?
  /// For the cluster itself: the time of the oldest change that no export has. Missing if there is none.
  public var pendingSinceMilliseconds: Int64?
  /// For the cluster itself: the last backup with new settings that failed, so that the former ones stayed.
  public var lastRejected: Result?
  /// In a rehearsal: those of `repository`, `secret_key` and `passphrase` that are still the old cluster's. Missing if
  /// that is not known.
  public var recoveredKeys: [String]?

  package init(repository: String) { self.repository = repository }

  public struct Run: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case backup, drill, restore
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .backup: "backup", .drill: "drill", .restore: "restore",
      ]
    }

    /// The index of the entry that began it.
    public var id: UInt64
    public var kind: Kind
    public var node: String
    public var startedMilliseconds: Int64
    /// The progress for people, such as `copying files: 40%`.
    public var progress: String

    package init(id: UInt64, kind: Kind, node: String, startedMilliseconds: Int64, progress: String) {
      self.id = id
      self.kind = kind
      self.node = node
      self.startedMilliseconds = startedMilliseconds
      self.progress = progress
    }
  }

  public struct Result: Hashable, Codable, Sendable {
    public enum Outcome: OpenEnum {
      case succeeded, failed, damaged, foreignRepository, cancelled
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .succeeded: "succeeded", .failed: "failed", .damaged: "damaged",
        .foreignRepository: "foreignRepository",
        .cancelled: "cancelled",
      ]
    }

    public var id: UInt64
    public var node: String
    public var startedMilliseconds: Int64
    public var endedMilliseconds: Int64
    public var outcome: Outcome
    public var message: String
    /// The flaws of a run that has succeeded; missing if it has none.
    public var warnings: [String]?

    package init(
      id: UInt64, node: String, startedMilliseconds: Int64, endedMilliseconds: Int64, outcome: Outcome,
      message: String
    ) {
      self.id = id
      self.node = node
      self.startedMilliseconds = startedMilliseconds
      self.endedMilliseconds = endedMilliseconds
      self.outcome = outcome
      self.message = message
    }

    public var hasSucceeded: Bool { outcome == .succeeded }
  }

  /// The ends of sentences about the database, the worst first.
  package var problems: [Problem] {
    var problems: [Problem] = []
    func add(_ code: ProblemCode, _ message: FailureText) { problems.append(Problem(code, message)) }
    if let sharingFailure {
      add(
        .backupRepositoryNotShared,
        "its nodes cannot prove that they share the repository \(repository), so backups may not restore after a failover: \(sharingFailure)"
      )
    }
    if let archiveFailure { add(.backupArchiveFailed, "WAL is not being archived: \(archiveFailure)") }
    if hasGap {
      add(
        .backupGap,
        "\(gapReason ?? "WAL was dropped"); later times cannot be restored until the next backup, which follows by itself"
      )
    }
    if let backupWithBadPages {
      add(
        .backupBadPages,
        "backup \(backupWithBadPages) found pages with wrong checksums; switch to the secondary with `tercet db promote` "
          + "and `tercet db reinit` the damaged node, or restore an earlier backup")
    }
    if let last = lastBackup, !last.hasSucceeded, last.outcome != .cancelled {
      let subject =
        last.outcome == .foreignRepository ? "it is not backed up" : "the last backup failed on \(last.node)"
      add(.backupFailed, "\(subject): \(last.message)")
    }
    if let last = lastDrill, !last.hasSucceeded, last.outcome != .cancelled {
      add(.backupDrillFailed, "the last restore drill failed on \(last.node): \(last.message)")
    }
    if let overdue { add(.backupOverdue, FailureText(overdue)) }
    if let warnings = lastGoodBackup?.warnings {
      add(.backupWarning, "the last backup succeeded, but \(warnings.joined(separator: "; "))")
    }
    return problems
  }
}

/// `GET /v1/databases/NAME/backups` and `/v1/volumes/STACK/NAME/backups`: the content of the repository, read now. A
/// volume's size is in `databaseBytes`, and its `postgresVersion` is empty.
public struct BackupList: Hashable, Codable, Sendable {
  /// The backups, oldest first.
  public var backups: [Backup]
  /// One line for each stanza that cannot be read, or whose WAL cannot be listed.
  public var warnings: [String]
  /// The stanzas that the passphrase does not open.
  public var undecipherableStanzas: [String]?
  /// A hint for people on where to look instead. Only an empty list of exports has it.
  public var hint: String?

  package init(backups: [Backup], warnings: [String], undecipherableStanzas: [String] = []) {
    self.backups = backups
    self.warnings = warnings
    self.undecipherableStanzas = undecipherableStanzas
  }

  /// The list with `own` set on each backup.
  package func marking(_ owners: [BackupOwner]) -> BackupList {
    var list = self
    for (place, backup) in backups.enumerated() {
      list.backups[place].own = owners.contains { $0.owns(stanza: backup.stanza, writtenBy: backup.cluster) }
    }
    return list
  }

  public struct Backup: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case full, differential
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .full: "full", .differential: "differential",
      ]
    }

    public var label: String
    public var type: Kind
    public var stanza: String
    public var startedMilliseconds: Int64
    /// The earliest time that a restore from this backup can reach.
    public var endedMilliseconds: Int64
    public var databaseBytes: UInt64
    /// The size of this backup alone in the repository.
    public var storedBytes: UInt64
    public var postgresVersion: String
    /// The cluster that wrote the backup's stanza; missing if no backup there records it.
    public var cluster: String?
    /// `STANZA/LABEL` of the backup that the stanza's data was last restored from.
    public var restoredFrom: String?
    /// Whether the stanza is one of the database's own histories.
    public var own: Bool?
    public var passedDrill: Bool?
    /// True if a volume's files were rewritten while they were copied; missing otherwise. Only its label restores such a backup.
    public var unproven: Bool?
    /// The latest time that a restore from this backup is known to reach; `endedMilliseconds` if there is none. Missing if
    /// the backup cannot be restored, or the WAL could not be listed.
    public var restorableUntilMilliseconds: Int64?
    /// About the time of the data that a restore without a time gets: when the last WAL file of the unbroken run after
    /// the backup was stored, or the database was last idle. Also missing from older nodes.
    public var archivedUntilMilliseconds: Int64?
    /// The WAL file at which that run ends, if the repository has later ones or the backup itself needs it.
    public var missingSegment: String?

    /// The time of the latest archived state. An older node gives that time as the restorable one.
    package var latestStateMilliseconds: Int64? { archivedUntilMilliseconds ?? restorableUntilMilliseconds }

    /// The name, as in `BackupStatus.restoredFrom`.
    package var name: String { "\(stanza)/\(label)" }

    package init(
      label: String, type: Kind, stanza: String, startedMilliseconds: Int64, endedMilliseconds: Int64,
      databaseBytes: UInt64, storedBytes: UInt64, postgresVersion: String
    ) {
      self.label = label
      self.type = type
      self.stanza = stanza
      self.startedMilliseconds = startedMilliseconds
      self.endedMilliseconds = endedMilliseconds
      self.databaseBytes = databaseBytes
      self.storedBytes = storedBytes
      self.postgresVersion = postgresVersion
    }
  }
}
