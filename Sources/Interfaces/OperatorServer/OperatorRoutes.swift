import APIDocuments
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import Logging
import Manager
import NIOCore
import ServerSupport
import Support

/// The routes of the operator API. Requests and responses are documented at their types in `APIDocuments`.
struct OperatorRoutes {
  let gateway: any ManagerGateway
  let gatekeeper: Gatekeeper
  let configuration: OperatorServer.Configuration
  let streams: StreamLimit
  /// The engine, or nil on a node without Docker.
  var engine: (any EngineGateway)?
  var monitoring: (any MonitoringGateway)?

  func add(to router: Router<OperatorContext>) {
    addContainerLogRoutes(to: router)
    addEngineRoutes(to: router)
    addVolumeRoutes(to: router)
    addRemovedDataRoutes(to: router)
    addMonitoringRoutes(to: router)
    guard !configuration.isWorker else { return }
    route(router, .post, "/v1/intents", for: .deployer, needsQuorum: true, postIntent)
    route(router, .post, "/v1/run", for: .admin, needsQuorum: true, postOneOff)
    route(router, .get, "/v1/status", for: .observer, getStatus)
    route(router, .get, "/v1/services", for: .observer, getServices)
    route(router, .get, "/v1/nodes", for: .observer, getNodes)
    route(router, .get, "/v1/volumes", for: .observer, getVolumes)
    route(router, .get, "/v1/stacks/{name}", for: .deployer, needsQuorum: true, isVerbatim: true, getStack)
    route(router, .post, "/v1/plan", for: .deployer, needsQuorum: true, postPlan)
    route(router, .get, "/v1/secrets", for: .deployer, needsQuorum: true, getSecrets)
    route(router, .get, "/v1/export", for: .admin, needsQuorum: true, isVerbatim: true, getExport)
    route(router, .get, "/v1/export/receipt", for: .admin, needsQuorum: true, getLastExport)
    route(router, .post, "/v1/export/receipt", for: .admin, needsQuorum: true, postExportReceipt)
    route(router, .post, "/v1/recovery/backups", for: .admin, needsQuorum: true, postRepositoryQuery)
    route(
      router, .post, "/v1/recovery/export", for: .admin, needsQuorum: true, isVerbatim: true, postExportQuery)
    route(router, .get, "/v1/history", for: .observer, getHistory)
    route(router, .get, "/v1/purges", for: .deployer, isVerbatim: true, getPurges)
    route(router, .get, "/v1/databases/{name}/backups", for: .viewer, getBackups)
    route(router, .get, "/v1/cluster/backups", for: .viewer, getClusterBackups)
    route(router, .get, "/v1/databases/{name}/history", for: .observer, getDatabaseHistory)
    route(router, .get, "/v1/jobs/{stack}/{service}/history", for: .observer, getJobHistory)
    route(router, .get, "/v1/operations", for: .observer, needsQuorum: true, getOperations)
    route(router, .get, "/v1/settings", for: .observer, needsQuorum: true, getSettings)
    route(router, .get, "/v1/watch", for: .observer, watch)
    route(router, .get, "/v1/databases/{name}/extension-updates", for: .admin, extensionUpdates)
    route(router, .post, "/v1/databases/{name}/extension-updates", for: .admin, extensionUpdates)
    addConnectionRoutes(to: router)
    addActivityRoutes(to: router)
    addAccessRoutes(to: router)
  }

  // MARK: Intents

  @Sendable private func postIntent(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let caller = try context.requireCaller()
    let intentRequest = try await body(IntentRequest.self, of: request)
    let reply = try await submit(intentRequest, of: caller)
    context.logger.info(
      "an operator's intent was applied",
      metadata: [
        "origin": "\(caller.origin)", "index": "\(reply.index)", "outcome": "\(reply.outcome.rawValue)",
      ])
    return .json(reply, status: reply.outcome == .refused ? .conflict : .ok)
  }

  private func submit(_ request: IntentRequest, of caller: Caller) async throws -> IntentReply {
    let intent = request.intent.intent
    // A deployer's rights, a cancellation and a review depend on the state, so the view must be current.
    let isDeployer = caller.grant?.role != .admin
    let cancelled: ClusterOperation.ID? =
      if case .cancelOperation(let order) = request.intent { order.id } else { nil }
    let isReviewed = RouteReview.isNeeded(for: intent, in: await gateway.view().state)
    let readsState = isDeployer || cancelled != nil || isReviewed
    if readsState { try await gateway.barrier() }
    let view = await gateway.view()
    let state = view.state
    func refuse(_ reason: String) -> IntentReply {
      IntentReply(Applied(index: state.appliedIndex, outcome: .refused(reason: reason)))
    }
    // Answer a retry from the stored result: otherwise it would be authorized against the state that it has
    // already changed.
    if readsState, let answer = state.requests[request.requestID] {
      return IntentReply(Applied(index: answer.index, outcome: answer.outcome, isRepeated: true))
    }
    let review: RouteReview
    switch try IntentAdmission(of: intent, by: caller, in: view) {
    case .refused(let reason): return refuse(reason)
    case .admitted(let result): review = result
    }
    if let cancelled, let reason = state.refusal(toCancel: cancelled) {
      return refuse(reason)
    }
    if !request.prunes, let opening = review.unrequestedOpening {
      return refuse("\(opening); if that is intended, pass --prune")
    }
    if case .storeAuthority(let key) = request.intent { _ = try authority(key: key) }
    try await checkPassphrases(of: intent, by: caller)
    let ending = await endingBackups(of: intent)
    var reply = IntentReply(
      try await gateway.submit(intent.completed(in: state), request: request.requestID, origin: caller.origin)
    )
    var warnings = (review.openingWarnings + review.warnings + ending.map(\.warning)).map(\.text)
    if case .deploy(let stack) = intent { warnings += state.services.undoneScales(by: stack).map(\.text) }
    if reply.outcome != .refused, !warnings.isEmpty { reply.warnings = warnings }
    return reply
  }

  /// A client of the API has no `--prune`, and `tercet deploy` checks before it builds, which may take minutes.
  private func endingBackups(of intent: Intent) async -> [EndingBackup] {
    switch intent {
    case .deploy(let stack): stack.endingBackups(replacing: await reader().stack(named: stack.name))
    case .remove(let stack): await reader().stack(named: stack)?.backupsEndingWithRemoval ?? []
    default: []
    }
  }

  func body<Document: Decodable & Sendable>(
    _ type: Document.Type, of request: Request, atMost limit: Int? = nil
  ) async throws -> Document {
    let bytes = try await bytes(of: request, atMost: limit ?? configuration.maximumBodyBytes)
    do {
      return try JSON.decode(type, from: bytes.readableBytesView)
    } catch let error as DecodingError {
      throw APIFailure(error)
    }
  }

  func bytes(of request: Request, atMost limit: Int) async throws -> ByteBuffer {
    do {
      return try await withDeadline(configuration.bodyTimeout) {
        try await request.body.collect(upTo: limit)
      }
    } catch is DeadlineExceeded {
      throw APIFailure(.requestTimeout, .badRequest, "the request body was not received in time")
    } catch is NIOTooManyBytesError {
      throw APIFailure(.contentTooLarge, .tooLarge, "the body may have at most \(limit) bytes")
    }
  }

  // MARK: Reading

  @Sendable private func getStatus(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let nodes = await monitoring?.measurements() ?? []
    guard request.flag("current") else {
      return .json(await confirmedReader(for: context).status(measuredBy: nodes))
    }
    // The caller bases a decision on the status, and needs an error rather than a stale answer.
    try await gateway.barrier()
    return .json(await reader(for: context).status(measuredBy: nodes))
  }

  @Sendable private func getSettings(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    try await gateway.barrier()
    return .json(
      SettingsStatus(await gateway.view().state.settings, showsHosts: context.caller?.grant?.role == .admin))
  }

  @Sendable private func getServices(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    .json(await confirmedReader(for: context).serviceList(ofStack: request.parameter("stack")))
  }

  /// Returns the stack with its passwords, but without backup keys that came from secrets. It waits for a
  /// read barrier: a plan made from an older state would list changes that are already applied.
  @Sendable private func getStack(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try context.parameters.require("name")
    try context.require(stack: name)
    try await gateway.barrier()
    let reader = await reader()
    guard var stack = reader.stack(named: name) else {
      throw APIFailure(.notFound, .notFound, "there is no stack \(name)")
    }
    if let grant = context.caller?.grant, grant.role != .admin {
      let ownership = Ownership(grant, in: reader.state)
      for (place, service) in stack.services.enumerated() {
        for mount in service.template.secrets ?? [] where !ownership.mayRead(mount.id) {
          stack.services[place].template.setVersion(nil, of: mount.id)
        }
      }
    }
    if request.flag("configs") { try addConfigs(to: &stack, from: reader.state, context) }
    return .json(stack.withoutBackupSecrets)
  }

  @Sendable private func getHistory(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let after = try request.number("after", as: UInt64.self) ?? 0
    guard request.flag("follow") else { return .json(await confirmedReader().history(after: after)) }
    return try await historyStream(after: after)
  }

  @Sendable private func getDatabaseHistory(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let name = try context.parameters.require("name")
    let reader = await confirmedReader()
    if let history = reader.history(ofDatabase: name) { return .json(history) }
    // Another manager may know it.
    guard reader.isCurrent else { throw GatewayError.noQuorum }
    throw APIFailure(.notFound, .notFound, "there is no database \(name)")
  }

  /// - Parameter context: the request, if the answer may quote containers' output.
  func reader(for context: OperatorContext? = nil) async -> ViewReader {
    ViewReader(await gateway.view(), grant: context?.caller?.grant)
  }
}

extension Request {
  func parameter(_ name: String) -> String? {
    uri.queryParameters.get(name)
  }

  /// - Throws: `APIFailure` if the parameter is present and is not a number from 0 to `last`.
  func number<Number: FixedWidthInteger>(
    _ name: String, as type: Number.Type, atMost last: Number = .max
  ) throws -> Number? {
    guard let text = parameter(name) else { return nil }
    guard let number = Number(text), 0 <= number, number <= last else {
      throw APIFailure(
        .badRequest, .badRequest, "\(name) must be a whole number from 0 to \(last), not '\(text)'")
    }
    return number
  }

  func flag(_ name: String) -> Bool {
    ["1", "true"].contains(parameter(name))
  }
}
