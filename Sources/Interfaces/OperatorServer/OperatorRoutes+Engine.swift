import APIDocuments
import APITransport
import AsyncAlgorithms
import Cluster
import HTTPTypes
import Hummingbird
import Logging
import Manager
import NIOCore
import ServerSupport
import ServiceLifecycle
import Timing

// Routes for nodes, and those that need the node's own Docker engine: images and exec.

extension OperatorRoutes {
  func addEngineRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/images", for: .viewer, getImages)
    route(router, .post, "/v1/images/inspect", for: .deployer, inspectImages)
    route(router, .post, "/v1/images/resolve", for: .deployer, resolveImage)
    route(router, .post, "/v1/images/load", for: .deployer, loadImage)
    route(router, .post, "/v1/images/prune", for: .admin, pruneImages)
    addImageCopyRoutes(to: router)
    route(router, .get, "/v1/ended-tasks", for: .observer, getEndedTasks)
    route(router, .post, "/v1/run/start", for: .admin, needsQuorum: true, startOneOff)
    route(router, .post, "/v1/exec", for: .admin, exec)
    route(router, .post, "/v1/exec/{session}/input", for: .admin, execInput)
    route(router, .post, "/v1/exec/{session}/resize", for: .admin, execResize)
    addPushRoutes(to: router)
  }

  @Sendable func getNodes(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let reader = await confirmedReader()
    return .json(
      NodeList(
        reader.state, leader: reader.leader?.name, answeredBy: reader.view.node, isCurrent: reader.isCurrent,
        unconfirmedMilliseconds: reader.view.unconfirmedFor.milliseconds))
  }

  // MARK: Images

  @Sendable private func getImages(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    return try await answer { try await engine.storedImages(in: await confirmedReader().state) }
  }

  @Sendable private func inspectImages(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let engine = try requireEngine()
    let query = try await body(ImageQuery.self, of: request)
    try context.require(stack: query.stack)
    // The current revisions tell which containers count.
    if query.stack != nil { try await gateway.barrier() }
    return try await answer { try await engine.images(query, in: await reader().state) }
  }

  @Sendable private func resolveImage(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let engine = try requireEngine()
    let query = try await body(DigestQuery.self, of: request)
    try context.require(stack: query.stack)
    let stored = await reader().state.login(forImage: query.image, ofStack: query.stack)
    return .json(await engine.digest(of: query.image, login: query.login ?? stored))
  }

  @Sendable private func loadImage(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let grant = try context.requireCaller().grant
    // An archive can set any tag, also one of another stack.
    guard let grant, grant.mayUseHostPrivileges else {
      throw APIFailure.forbidden("pushing an image needs a privileged deployer or an admin; use a registry")
    }
    let engine = try requireEngine()
    guard let name = request.parameter("name"), !name.isEmpty else {
      throw APIFailure(.badRequest, .badRequest, "the parameter name is missing")
    }
    let origin = context.origin
    context.logger.info("an operator pushes an image", metadata: ["origin": "\(origin)", "image": "\(name)"])
    return try await answer { try await engine.load(request.body, named: name) }
  }

  @Sendable private func pruneImages(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let engine = try requireEngine()
    // An older state may lack the service that needs an image.
    try await gateway.barrier()
    return try await answer { try await engine.pruneImages(in: await reader().state) }
  }

  // MARK: Exec

  @Sendable private func exec(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    let order = try await body(ExecRequest.self, of: request)
    guard !order.command.isEmpty else { throw APIFailure(.badRequest, .badRequest, "the command is empty") }
    let view = await reader().view
    guard let task = view.state.tasks(on: view.node).first(where: { $0.id.description == order.task }) else {
      throw APIFailure(.notFound, .notFound, "node \(view.node) has no such task any more; see `tercet ps`")
    }
    let origin = context.origin
    // Without the command: its arguments may hold secrets.
    context.logger.info(
      "an operator runs a command in a container",
      metadata: ["origin": "\(origin)", "container": "\(task.containerName)"])
    return try execStream { frames in await engine.exec(order, in: task) { await frames.send($0) } }
  }

  /// Streams the frames that `produce` sends. It is cancelled when the client is gone.
  func execStream(
    _ produce: @escaping @Sendable (AsyncThrowingChannel<ExecFrame, any Error>) async -> Void
  ) throws -> Response {
    try stream(contentType: "application/octet-stream") { writer in
      let frames = AsyncThrowingChannel<ExecFrame, any Error>()
      async let _: Void = {
        await produce(frames)
        frames.finish()
      }()
      for try await part in frames.withBeats(every: configuration.keepAlive).cancelOnGracefulShutdown() {
        switch part {
        case .element(let frame): try await writer.write(frame.bytes)
        case .beat: try await writer.write(ExecFrame.keepAlive.bytes)
        case .end: return
        }
      }
    }
  }

  @Sendable private func execInput(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    let input = try await bytes(of: request, atMost: ExecRequest.maximumInputBytes)
    let session = try context.parameters.require("session")
    return try Self.answer(
      isOpen: await engine.write(input, closing: request.flag("close"), toSession: session))
  }

  @Sendable private func execResize(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    guard let rows = try request.number("rows", as: UInt16.self),
      let columns = try request.number("columns", as: UInt16.self)
    else { throw APIFailure(.badRequest, .badRequest, "the parameters rows and columns are needed") }
    let session = try context.parameters.require("session")
    return try Self.answer(
      isOpen: await engine.resize(session: session, rows: Int(rows), columns: Int(columns)))
  }

  // MARK: Helpers

  func requireEngine() throws -> any EngineGateway {
    guard let engine else { throw APIFailure(.notFound, .notFound, "this node has no Docker engine") }
    return engine
  }

  func answer(_ work: () async throws -> some Encodable) async throws -> Response {
    do { return .json(try await work()) } catch {
      throw error as? GatewayError ?? .unavailable(reason: "\(error)")
    }
  }

  private static func answer(isOpen: Bool) throws -> Response {
    guard isOpen else { throw APIFailure(.notFound, .notFound, "the command has ended") }
    return .json([String: String]())
  }
}
