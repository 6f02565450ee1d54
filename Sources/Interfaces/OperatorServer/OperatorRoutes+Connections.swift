import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Logging
import Manager
import NIOCore
import ServerSupport

// Connections to this node's Postgres servers, for those who may read a database's password with its stack.

extension OperatorRoutes {
  func addConnectionRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/databases/{name}/connection", for: .deployer, needsQuorum: true, checkConnection)
    route(router, .post, "/v1/databases/{name}/connection", for: .deployer, needsQuorum: true, connect)
  }

  /// Tells a client that the caller may have a connection.
  @Sendable private func checkConnection(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    _ = try await authorizedDatabase(context)
    return .json([String: String]())
  }

  @Sendable private func connect(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let database = try await authorizedDatabase(context)
    let name = database.specification.name
    let node = await gateway.view().node
    // The port in the stack file proves nothing: another program may listen there.
    guard database.members.contains(node), let server = await gateway.listener(ofDatabase: name) else {
      throw GatewayError.unavailable(reason: "it runs no server of database \(name); see `tercet db status`")
    }
    let relay = DatabaseRelay(
      from: context.channel, to: try SocketAddress(ipAddress: server.address, port: server.port))
    let origin = context.origin
    let body = request.body
    context.logger.info(
      "an operator connects to a database", metadata: ["origin": "\(origin)", "database": "\(name)"])
    var response = try stream(contentType: "application/octet-stream") { writer in
      try await relay.run(body, &writer)
    }
    response.headers[.connection] = "close"
    return response
  }

  func authorizedDatabase(_ context: OperatorContext) async throws -> Database {
    let database = try await namedDatabase(context)
    try context.require(stack: database.stack)
    return database
  }

  func namedDatabase(_ context: OperatorContext) async throws -> Database {
    let name = try context.parameters.require("name")
    try await gateway.barrier()
    guard let database = await gateway.view().state.databases[name] else {
      throw APIFailure(.notFound, .notFound, "there is no database \(name.prefix(63))")
    }
    return database
  }
}
