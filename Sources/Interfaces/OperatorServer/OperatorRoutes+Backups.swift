import APIDocuments
import Cluster
import Hummingbird
import Manager
import ServerSupport

extension OperatorRoutes {
  /// Only a node of the database reads its repository; the others answer 503, and the client asks the next.
  @Sendable func getBackups(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try context.parameters.require("name")
    let reader = await confirmedReader()
    guard let database = reader.state.databases[name], database.specification.backup != nil else {
      guard reader.isCurrent else { throw GatewayError.noQuorum }
      throw APIFailure(.notFound, .notFound, "there is no database \(name) with `backup:`")
    }
    guard let node = reader.state.nodes[reader.view.node], database.isValidated(on: node) else {
      throw GatewayError.unavailable(reason: "it is not a node of database \(name)")
    }
    let list = try await gateway.backups(of: database.specification)
    return .json(list.marking(database.backups.owners(in: reader.state.cluster)))
  }
}
