import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import ServerSupport

extension OperatorRoutes {
  /// The caller bases a decision on the answer, so it needs a quorum. The status has the list without one.
  @Sendable func getOperations(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let id = try request.parameter("id").map { text in
      guard let id = ClusterOperation.ID(text) else {
        throw APIFailure(.badRequest, .badRequest, "id must be one that `tercet operation ls` has shown")
      }
      return id
    }
    try await gateway.barrier()
    return .json(await reader(for: context).operationList(withResultOf: id))
  }
}
