import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Logging
import Manager
import ServerSupport

// The sessions and logs of this node's Postgres servers. They are no part of the cluster's state, so they bypass Raft.

extension OperatorRoutes {
  func addActivityRoutes(to router: Router<OperatorContext>) {
    route(
      router, .get, "/v1/databases/{name}/activity", for: .viewer, needsQuorum: true, isVerbatim: true,
      getActivity)
    route(router, .get, "/v1/databases/{name}/logs", for: .deployer, needsQuorum: true, getServerLog)
    route(router, .post, "/v1/databases/{name}/sessions/{id}/end", for: .deployer, needsQuorum: true) {
      try await interruptSession(ending: true, $1)
    }
    route(router, .post, "/v1/databases/{name}/sessions/{id}/cancel", for: .deployer, needsQuorum: true) {
      try await interruptSession(ending: false, $1)
    }
  }

  @Sendable private func getActivity(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let isViewer = context.caller?.grant?.role == .viewer
    let database = try await isViewer ? namedDatabase(context) : authorizedDatabase(context)
    var activity = try await activity(of: database)
    for index in activity.sessions.indices where !context.controls(activity.sessions[index], of: database) {
      activity.sessions[index].query = nil
    }
    return .json(activity)
  }

  /// The log quotes queries, so it has the rule of `controls`. It does not say which roles are superusers, so a deployer
  /// gets the sessions of the roles that the stack declares, whose passwords that deployer has.
  @Sendable private func getServerLog(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let database = try await authorizedDatabase(context)
    try await requireServer(of: database)
    let specification = database.specification
    let declared = [specification.owner] + (specification.roles ?? []).map(\.name)
    let roles = context.caller?.grant?.role == .admin ? nil : declared
    let log = try await gateway.log(of: specification, request.logRange(), onlyOfRoles: roles)
    return try send(log, for: request) { lines in
      // While the log is followed, another stack may create a database of this name.
      await gateway.view().state.databases[specification.name]?.stack == database.stack ? lines : []
    }
  }

  private func interruptSession(ending: Bool, _ context: OperatorContext) async throws -> Response {
    let database = try await authorizedDatabase(context)
    let name = database.specification.name
    let id = try context.parameters.require("id")
    guard let session = try await activity(of: database).sessions.first(where: { $0.id == id }) else {
      throw APIFailure(.notFound, .notFound, "its server of database \(name) has no such session")
    }
    // The driver refuses the other kinds to everyone.
    guard session.kind != .client || context.controls(session, of: database) else {
      throw APIFailure.forbidden(
        "session \(session.id) is a superuser's, or is in another SQL database than \(name); ask an admin")
    }
    let result = try await gateway.interrupt(session: session.id, ofDatabase: name, ending: ending)
    context.logger.notice(
      ending ? "an operator has ended a database session" : "an operator has cancelled a query",
      metadata: ["origin": "\(context.origin)", "database": "\(name)", "session": "\(session.id)"])
    return .json(result)
  }

  private func activity(of database: Database) async throws -> ServerActivity {
    try await requireServer(of: database)
    return try await gateway.activity(ofDatabase: database.specification.name)
  }

  private func requireServer(of database: Database) async throws {
    guard !database.members.contains(await gateway.view().node) else { return }
    let name = database.specification.name
    throw GatewayError.unavailable(reason: "it runs no server of database \(name); see `tercet db status`")
  }
}

extension OperatorContext {
  /// Whether the caller may read the session's query, and end it.
  fileprivate func controls(_ session: ServerActivity.Session, of database: Database) -> Bool {
    guard let grant = caller?.grant else { return false }
    if grant.role == .admin { return true }
    return grant.role == .deployer && grant.covers(stack: database.stack) && !session.superuser
      && session.database == database.specification.name
  }
}
