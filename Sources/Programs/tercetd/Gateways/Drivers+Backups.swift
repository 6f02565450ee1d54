import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import PostgresServer

extension Drivers {
  func backups(of specification: DatabaseSpecification) async throws(GatewayError) -> BackupList {
    guard let databases else { throw .unavailable(reason: "this node does not manage databases") }
    let catalog: BackupCatalog
    do {
      catalog = try await databases.catalog(of: specification)
    } catch {
      throw .unavailable(reason: "\(error)")
    }
    return BackupList(
      backups: catalog.backups.map {
        .init(
          label: $0.label, type: $0.isFull ? .full : .differential, stanza: $0.stanza,
          startedMilliseconds: $0.started * 1_000, endedMilliseconds: ($0.ended + 1) * 1_000,
          databaseBytes: $0.databaseBytes, storedBytes: $0.storedBytes, postgresVersion: $0.version)
      },
      warnings: catalog.stanzas.compactMap { stanza in stanza.error.map { "stanza \(stanza.name): \($0)" } },
      undecipherableStanzas: catalog.stanzas.filter(\.isUndecipherable).map(\.name))
  }
}
