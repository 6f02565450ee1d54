public import Cluster

/// The intent `{"backup": {…}}`. Property names are the JSON keys; only `database` and `action` are required.
public struct BackupOrder: Hashable, Codable, Sendable {
  public enum Action: String, Hashable, Codable, Sendable {
    case create, verify, cancel
    /// Restores into a new database: `into`, by default `DATABASE-restored`. For a volume, into a directory
    /// beside it.
    case restore
    case restoreInPlace
    /// Replaces the data with that of `source`.
    case copy
    /// Makes the histories of `owners` the database's own, as `tercet cluster import` does.
    case inherit
  }

  /// A database's name, `stack/volume`, or `ClusterBackup.name`.
  public var database: String
  public var action: Action
  /// Whether `create` makes a full backup.
  public var full: Bool?
  public var startOver: Bool?
  /// For `verify` and the restores: the backup to begin with.
  public var label: String?
  /// For `verify` and the restores: the stanza to read; by default the database's own.
  public var history: String?
  /// For the restores: replay up to this time, or only to the end of the backup. By default all WAL is replayed.
  public var toMilliseconds: Int64?
  public var toBackup: Bool?
  public var node: String?
  /// For a volume's restores: take the intact files of a damaged backup.
  public var salvage: Bool?
  /// For `restoreInPlace`: a volume together with its `database`, or a database to match its restored volumes.
  public var joint: Bool?
  /// For a volume's `restoreInPlace` on another `node`: connected volumes without a backup start empty.
  public var abandonData: Bool?
  /// The name of the new database, for `restore`.
  public var into: String?
  public var port: Int?
  /// The histories for `inherit`.
  public var owners: [BackupHistories]?
  /// The source for `copy`, which also takes the keys of the restores: a database of this cluster, or one in
  /// `repository`.
  public var source: String?
  public var repository: BackupSettings?
  /// For `copy`: statements to run on the data before it serves.
  public var sql: String?
  /// Whether `copy` with `sql` also copies the files of shared volumes, which the statements cannot
  /// anonymise.
  public var files: Bool?

  public init(database: String, action: Action) {
    self.database = database
    self.action = action
  }

  /// The name of the database that `restore` creates.
  public var copy: String { into ?? "\(database)-restored" }

  var change: BackupChange {
    var request: BackupRequest
    switch action {
    case .cancel: return .cancel
    case .inherit:
      return .inherit((owners ?? []).map { BackupOwner(cluster: $0.cluster, stanzas: $0.stanzas) })
    case .create:
      request = BackupRequest(.backup)
      request.isFull = full == true
      request.startsOver = startOver == true
    case .verify:
      request = BackupRequest(.drill)
      request.label = label
      request.history = history
    case .restore, .restoreInPlace, .copy:
      request = BackupRequest(.restore)
      request.label = label
      request.history = history
      request.node = node
      request.targetMilliseconds = toMilliseconds
      request.stopsAtBackup = toBackup == true
      request.salvages = salvage == true
      request.isJoint = joint == true
      request.abandonsData = abandonData == true
      if action == .restore {
        request.copy = database.namesVolume ? "" : copy
        request.port = port
      }
      if action == .copy {
        request.source = CopySource(database: source ?? "", repository: repository, script: sql ?? "")
        // Without `sql` the files are always copied.
        request.source?.includesFiles = files == true && sql != nil
      }
    }
    return .begin(request)
  }
}

/// The histories that one cluster wrote into a database's repository. Property names are the JSON keys.
public struct BackupHistories: Hashable, Codable, Sendable {
  /// The cluster's ID; empty if it is unknown.
  public var cluster: String
  /// The stanzas, newest first. The cluster may have begun others since.
  public var stanzas: [String]

  package init(_ owner: BackupOwner) {
    cluster = owner.cluster
    stanzas = owner.stanzas
  }
}
