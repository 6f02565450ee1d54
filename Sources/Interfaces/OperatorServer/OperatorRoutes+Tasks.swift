import APIDocuments
import AsyncAlgorithms
import Cluster
import HTTPTypes
import Hummingbird
import Manager
import ServerSupport

// Ended tasks and one-off containers.

extension OperatorRoutes {
  @Sendable func getEndedTasks(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    let chosen = request.parameter("stack")
    let state = await gateway.view().state
    let since = try request.number("since", as: Int64.self)
    let tasks = await engine.endedTasks(in: state, sinceMilliseconds: since).compactMap {
      task -> EndedTask? in
      guard let stack = ServiceName(task.service)?.stack, chosen ?? stack == stack else { return nil }
      guard let grant = context.caller?.grant, grant.covers(stack: stack) else { return task.withoutOutput }
      var task = task
      task.message = task.message.map { FailureText($0).disclosed(to: grant, in: state).escapingControls }
      task.healthCheck = task.healthCheck?.escapingControls
      return task
    }
    return .json(EndedTaskList(tasks: tasks))
  }

  @Sendable func postOneOff(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let order = try await body(RunRequest.self, of: request)
    guard let id = RequestID(hexadecimal: order.requestID), let name = ServiceName(order.service) else {
      throw APIFailure(
        .badRequest, .badRequest,
        "requestID must be 32 hexadecimal digits, and service must read stack/service")
    }
    try await gateway.barrier()
    let node = try Self.node(for: name, chosen: order.node, in: await gateway.view())
    let applied = try await gateway.submit(
      .oneOff(.run(name, node: node)), request: id, origin: context.origin)
    if let reason = applied.outcome.refusalText { throw APIFailure(.badRequest, .badRequest, reason) }
    guard let task = await gateway.view().state.oneOff(placedAt: applied.index) else {
      throw APIFailure(.badRequest, .badRequest, "the container of this request has ended")
    }
    return .json(RunReply(task: task.id.description, node: task.node))
  }

  private static func node(for name: ServiceName, chosen: String?, in view: ClusterView) throws -> String {
    let state = view.state
    guard state.services.has(name) else {
      throw APIFailure(.badRequest, .badRequest, "there is no service \(name); see `tercet ps`")
    }
    if let node = chosen ?? state.pins.pinnedNode(of: name) { return node }
    let failing = view.reports.map(\.report).filter { $0.lacksEngine || !$0.refusedImages.isEmpty }
      .map(\.description.name)
    let nodes = state.oneOffNodes(for: name)
    if let node = nodes.first(where: { !failing.contains($0) }) ?? nodes.first { return node }
    let reasons = state.nodes.keys.compactMap { state.oneOffRefusal(of: name, on: $0) }
    throw APIFailure(.badRequest, .badRequest, "no node can run \(name): \(reasons.joined(separator: ", "))")
  }

  @Sendable func startOneOff(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let engine = try requireEngine()
    let order = try await body(ExecRequest.self, of: request)
    // Another manager may have recorded it a moment ago.
    try await gateway.barrier()
    let view = await gateway.view()
    guard
      let task = view.state.oneOffs.values.first(where: { $0.id.description == order.task }),
      task.node == view.node, let launch = view.state.launch(of: task, cluster: view.state.cluster)
    else {
      throw APIFailure(.notFound, .notFound, "node \(view.node) has no such one-off container; run it again")
    }
    // A database's lock file does not stop a second server that has its own process namespace.
    if order.command.isEmpty, order.entrypoint == nil, !launch.template.localVolumes.isEmpty,
      view.state.tasks(of: task.service).contains(where: { $0.node == task.node && !$0.isDone })
    {
      throw APIFailure(
        .badRequest, .badRequest,
        "name a command, or scale the service to 0: its own would write to the volume of a running task")
    }
    return try execStream { frames in await engine.run(order, as: launch) { await frames.send($0) } }
  }
}
