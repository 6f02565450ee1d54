import APIDocuments
import Hummingbird
import Logging
import ServerSupport

extension OperatorRoutes {
  @Sendable func getSecrets(_ request: Request, _ context: OperatorContext) async throws -> Response {
    try context.requireOperator()
    try await gateway.barrier()
    return .json(await reader().secretList)
  }

  /// The only route that gives out the content of secrets, so each use is logged.
  @Sendable func getExport(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let caller = try context.requireOperator()
    try await gateway.barrier()
    context.logger.notice("the cluster's state was exported", metadata: ["origin": "\(caller.origin)"])
    return .json(await reader().export)
  }
}
