import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Manager
import ManagerRuntime
import VolumeStore

extension Drivers {
  func fetchExport(_ query: ExportQuery) async throws(GatewayError) -> FetchedExport {
    guard let volumes else { throw .unavailable(reason: "this node does not manage containers") }
    do {
      let (backup, json) = try await volumes.exportRepository(query.repository).fetch(label: query.label)
      guard let export = try? JSON.decode(ClusterExport.self, from: json) else {
        throw VolumeError(
          "export \(backup.label) is damaged, or of a newer version; upgrade Tercet, or choose another with --backup"
        )
      }
      return FetchedExport(backup: BackupList.Backup(backup), export: export)
    } catch {
      throw .unavailable(reason: "\(error)")
    }
  }

  /// - Parameter isOwn: whether the cluster writes to this repository. Any other one is named for a recovery.
  func exports(
    in repository: BackupSettings, isOwn: Bool, within limit: Swift.Duration
  ) async throws(GatewayError) -> BackupList {
    if isOwn {
      return try await list(ClusterBackup.name) {
        try await $0.exportRepository(repository).list(within: limit)
      }
    }
    var exports = try await list(ClusterBackup.name) {
      try await $0.exportRepository(repository).listForRecovery(within: limit)
    }
    if exports.backups.isEmpty, exports.warnings.isEmpty {
      exports.hint = try? await volumes?.exportRepository(repository).absence()
    }
    return exports
  }

  /// Lists a restic repository.
  func list(_ name: String, _ read: (VolumeDriver) async throws -> [VolumeCatalog.Backup])
    async throws(GatewayError) -> BackupList
  {
    guard let volumes else { throw .unavailable(reason: "this node does not manage containers") }
    do {
      return BackupList(backups: try await read(volumes).map(BackupList.Backup.init), warnings: [])
    } catch let error as VolumeError where error.isUndecipherable {
      return BackupList(backups: [], warnings: [error.description], undecipherableStanzas: [name])
    } catch {
      throw .unavailable(reason: "\(error)")
    }
  }

  /// Lets the volume driver send data to the other nodes' operator API.
  func connectVolumes(by nodes: NodeConnections) async {
    await volumes?.connect { node, transfer, send in
      let (client, endpoint) = try await nodes.connect(to: node)
      let query = TransferQuery(token: transfer.token, source: transfer.source, isLast: transfer.isLast)
      try await client.transfer(query, to: endpoint) { read, write in
        try await send(ByteLink(read: read, write: write))
      }
    }
  }
}

extension BackupList.Backup {
  fileprivate init(_ backup: VolumeCatalog.Backup) {
    self.init(
      label: backup.label, type: .full, stanza: backup.history,
      startedMilliseconds: backup.startedMilliseconds,
      endedMilliseconds: backup.endedMilliseconds, databaseBytes: backup.bytes,
      storedBytes: backup.addedBytes,
      postgresVersion: "")
    cluster = backup.cluster
    restoredFrom = backup.restoredFrom
    passedDrill = backup.hasPassedDrill
    if backup.isUnproven { unproven = true }
  }
}
