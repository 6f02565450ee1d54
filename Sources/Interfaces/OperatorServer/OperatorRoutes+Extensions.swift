import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Logging
import Manager
import ServerSupport

extension OperatorRoutes {
  /// An update changes only the database's content, so it bypasses the log as an import does.
  @Sendable func extensionUpdates(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let database = try await authorizedDatabase(context)
    let name = database.specification.name
    let applies = request.method == .post
    guard await gateway.view().node == database.primary else {
      throw GatewayError.unavailable(
        reason: "it is not the primary of database \(name); see `tercet db status`")
    }
    if applies {
      context.logger.notice(
        "an operator updates extensions", metadata: ["origin": "\(context.origin)", "database": "\(name)"])
    }
    return .json(try await gateway.extensionUpdates(of: name, applying: applies))
  }
}
