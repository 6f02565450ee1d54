import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import PostgresServer

extension Drivers {
  func backups(of specification: DatabaseSpecification, within limit: Swift.Duration)
    async throws(GatewayError) -> BackupList
  {
    guard let databases else { throw .unavailable(reason: "this node does not manage databases") }
    let catalog: BackupCatalog
    do {
      catalog = try await databases.catalog(of: specification, within: limit)
    } catch {
      throw .unavailable(reason: "\(error)")
    }
    return BackupList(
      backups: catalog.backups.map { backup in
        var item = BackupList.Backup(
          label: backup.label, type: backup.isFull ? .full : .differential, stanza: backup.stanza,
          startedMilliseconds: backup.started * 1_000, endedMilliseconds: (backup.ended + 1) * 1_000,
          databaseBytes: backup.databaseBytes, storedBytes: backup.storedBytes,
          postgresVersion: backup.version)
        let stanza = catalog.stanzas.first { $0.name == backup.stanza }
        let reach = stanza?.reaches[backup.label]
        item.cluster = stanza?.cluster
        item.restoredFrom = stanza?.restoredFrom
        if let until = reach?.until {
          item.archivedUntilMilliseconds = until * 1_000
          item.restorableUntilMilliseconds = (reach?.latestTarget ?? backup.ended + 1) * 1_000
        }
        item.missingSegment = reach?.missing
        item.passedDrill = backup.hasPassedDrill
        return item
      },
      warnings: catalog.stanzas.compactMap { stanza in
        (stanza.error ?? stanza.reachError.map { "its WAL cannot be listed: \($0)" }).map {
          "stanza \(stanza.name): \($0)"
        }
      },
      undecipherableStanzas: catalog.stanzas.filter(\.isUndecipherable).map(\.name))
  }
}
