import APIDocuments
import Cluster

/// The repositories that a rehearsal would write to with anything that the old cluster knew.
struct RecoveredRepositories: Encodable {
  struct Item: Encodable {
    /// A database, `stack/volume`, or `_cluster` for the cluster's own backup.
    let name: String
    let repository: String
    /// As `BackupStatus.recoveredKeys`.
    let recoveredKeys: [String]?
  }

  let repositories: [Item]

  init(_ status: ClusterStatus) {
    var backups = status.databases.map { ($0.name, $0.backup) }
    backups += (status.volumes ?? []).map { ($0.name, $0.backup) }
    backups.append((ClusterBackup.name, status.clusterBackup))
    self.init(status.rehearsal ?? false ? backups : [])
  }

  /// A repository counts unless all of its keys are known to be new.
  init(_ backups: [(name: String, status: BackupStatus?)]) {
    repositories = backups.compactMap { name, status in
      guard let status, status.recoveredKeys != [] else { return nil }
      return Item(name: name, repository: status.repository, recoveredKeys: status.recoveredKeys)
    }
  }

  var text: String {
    guard !repositories.isEmpty else { return "no backup uses a repository or a key of the old cluster" }
    var table = TextTable(["backup of", "repository", "from the old cluster"])
    for item in repositories {
      table.add([
        item.name == ClusterBackup.name ? "the cluster itself" : item.name, item.repository,
        item.recoveredKeys?.joined(separator: ", ") ?? "not known",
      ])
    }
    return "a confirmed cluster writes to these repositories with the old cluster's keys:\n" + table.text
  }
}
