import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Manager
import ServerSupport

extension OperatorRoutes {
  @Sendable func getJobHistory(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = ServiceName(
      stack: try context.parameters.require("stack"), service: try context.parameters.require("service"))
    let reader = await confirmedReader(for: context)
    if let history = reader.history(ofJob: name) { return .json(history) }
    // Another manager may know it.
    guard reader.isCurrent else { throw GatewayError.noQuorum }
    throw APIFailure(.notFound, .notFound, "there is no job \(name); see `tercet job ls`")
  }
}
