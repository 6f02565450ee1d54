import APIDocuments
import Cluster
import Hummingbird
import Logging
import ServerSupport

extension OperatorRoutes {
  @Sendable func getSecrets(_ request: Request, _ context: OperatorContext) async throws -> Response {
    try await gateway.barrier()
    let reader = await reader()
    var list = reader.secretList
    // Versions are hashes of the content.
    if let grant = context.caller?.grant, grant.role != .admin {
      let rules = DeployerRules(grant, in: reader.state)
      list.secrets.removeAll { !rules.shows($0.id) }
    }
    return .json(list)
  }

  /// The only route that gives out the content of secrets, so each use is logged.
  @Sendable func getExport(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let caller = try context.requireCaller()
    try await gateway.barrier()
    context.logger.notice("the cluster's state was exported", metadata: ["origin": "\(caller.origin)"])
    return .json(await reader().export)
  }
}
