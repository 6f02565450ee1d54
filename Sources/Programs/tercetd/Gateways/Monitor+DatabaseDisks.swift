import APIDocuments
import Cluster
import Monitoring
import VolumeStore

extension Monitor {
  /// The disks that hold a shared volume's database. A worker knows none, because only managers get other nodes' measurements.
  func disks(holding source: String, in state: State) async -> [DatabaseDisk] {
    guard let volume = state.sharedVolumes[source],
      let database = state.databases[volume.specification.database]
    else { return [] }
    return await measurements().filter { database.members.contains($0.node) }.flatMap { measured in
      measured.disks.filter { $0.use.split(separator: ",").contains("postgres") }
        .map { DatabaseDisk(node: measured.node, freeBytes: $0.freeBytes) }
    }
  }
}
