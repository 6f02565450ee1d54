import APIDocuments
import HTTPTypes
import Hummingbird
import Logging
import Manager
import ServerSupport

// The directories that removed and replaced databases have left on this node. The state has no record of them.

extension OperatorRoutes {
  func addRemovedDataRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/removed-databases", for: .admin, needsQuorum: true, getRemovedData)
    route(router, .post, "/v1/removed-databases/delete", for: .admin, needsQuorum: true, deleteRemovedData)
  }

  @Sendable private func getRemovedData(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let seconds = try request.number("seconds", as: Int.self, atMost: VolumeCopyList.maximumSeconds) ?? 0
    // An older state may lack the removal of a database, or the service that mounts its directory.
    try await gateway.barrier()
    return try await answer { try await gateway.removedData(measuringFor: seconds) }
  }

  @Sendable private func deleteRemovedData(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let order = try await body(RemovedDataDeletion.self, of: request)
    try await gateway.barrier()
    let origin = context.origin
    context.logger.notice(
      "an operator deletes the data of a removed database",
      metadata: ["origin": "\(origin)", "path": "\(order.path.prefix(1_024))"])
    return try await answer {
      try await gateway.delete(order)
      return [String: String]()
    }
  }
}
