public import Cluster

// The documents of recoveries and exports. Property names are the JSON keys; times are milliseconds since 1970.

/// `POST /v1/recovery/backups`, answered with a `BackupList`: a repository that the cluster need not know. All
/// credentials are given as values.
public enum RepositoryQuery: Hashable, Codable, Sendable {
  case database(specification: DatabaseSpecification)
  case volume(specification: VolumeSpecification, stack: String)
  case exports(repository: BackupSettings)

  package var settings: BackupSettings? {
    switch self {
    case .database(let database): database.backup
    case .volume(let volume, _): volume.backup
    case .exports(let repository): repository
    }
  }

  /// Why the repository cannot be read; nil if it can.
  package var diagnostic: String? {
    if case .database(let database) = self, !isValidName(database.name) { return "the name is not valid" }
    guard let settings else { return "no repository is named" }
    return settings.diagnostic
  }
}

/// `POST /v1/recovery/export`, answered with a `FetchedExport`.
public struct ExportQuery: Hashable, Codable, Sendable {
  public var repository: BackupSettings
  /// Missing for the newest export.
  public var label: String?

  public init(repository: BackupSettings, label: String?) {
    self.repository = repository
    self.label = label
  }
}

public struct FetchedExport: Hashable, Codable, Sendable {
  public var backup: BackupList.Backup
  public var export: ClusterExport

  package init(backup: BackupList.Backup, export: ClusterExport) {
    self.backup = backup
    self.export = export
  }
}

/// `POST /v1/export/receipt`: an operator has saved an export.
public struct ExportReceipt: Hashable, Codable, Sendable {
  public var createdMilliseconds: Int64
  /// A hash of each part, by a name such as `stack shop`.
  public var digests: [String: String]

  package init(createdMilliseconds: Int64, digests: [String: String]) {
    self.createdMilliseconds = createdMilliseconds
    self.digests = digests
  }
}

/// `GET /v1/export/receipt`: the last export by hand that this manager was told of.
public struct LastExport: Hashable, Codable, Sendable {
  public var createdMilliseconds: Int64
  /// The parts that were added, changed or removed since, sorted.
  public var changes: [String]

  package init(_ saved: ExportReceipt, comparedWith current: ExportReceipt) {
    createdMilliseconds = saved.createdMilliseconds
    changes = Set(saved.digests.keys).union(current.digests.keys)
      .filter { saved.digests[$0] != current.digests[$0] }.sorted()
  }
}
