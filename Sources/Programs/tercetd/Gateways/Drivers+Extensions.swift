import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import PostgresServer

extension Drivers {
  func extensionUpdates(of database: String, applying: Bool) async throws(GatewayError) -> ExtensionUpdates {
    guard let databases else { throw .unavailable(reason: "this node does not manage databases") }
    do {
      let updates = try await databases.extensionUpdates(of: database, applying: applying)
      return ExtensionUpdates(
        extensions: updates.map {
          .init(name: $0.name, from: $0.from, to: $0.to, failure: $0.failure?.encoded)
        })
    } catch {
      throw .unavailable(reason: "\(error)")
    }
  }
}
