internal import Cluster
internal import Logging
internal import Manager
internal import NIOCore
internal import NIOHTTP1

/// Serves the requests of one connection in order, each from cluster state, from the engine, or from both.
struct ClientSession: Sendable {
  let client: Connection
  let peer: Peer
  let engineSocket: String
  let view: @Sendable () async -> ClusterView
  /// Nil on a worker.
  let gateway: (any SwarmGateway)?
  let loggedTasks: LoggedTasks
  let events: EventLog
  let logger: Logger
  var attacher: ContainerAttacher?

  func run() async {
    defer { client.close() }
    var deployment: StackDeployment?
    do {
      try await withTaskCancellationHandler {
        while try await serve(client.readHead(), &deployment) {}
      } onCancel: {
        client.close()
      }
    } catch let error as APIError {
      await refuse(error)
    } catch {
      // The client or the engine has closed its connection.
    }
    if !Task.isCancelled { await end(deployment) }
  }

  /// Sends an error and closes the connection.
  func refuse(_ error: APIError) async {
    var (head, body) = Self.response(error.status, error.document)
    head.headers.add(name: "Connection", value: "close")
    try? await client.write(head.message(body: body))
    client.close()
  }

  /// - Parameter deployment: the run of `docker stack deploy` that the connection carries.
  /// - Returns: whether the connection can carry another request.
  private func serve(_ head: MessageHead, _ deployment: inout StackDeployment?) async throws -> Bool {
    let framing = try head.requestFraming()
    var request = APIRequest(
      method: head.method, target: head.target, userAgent: head.headers.first(name: "user-agent"))
    request.registryAuthentication = head.headers.first(name: "x-registry-auth")
    let route = Route(request)
    if case .user = peer, route == nil || route == .events, !request.isEngineLookup,
      let refusal = await peersView().engineRefusal
    {
      throw refusal
    }
    if let attacher, !request.isRead, request.path == ["containers", "create"] {
      return try await createContainer(head, framing, with: attacher)
    }
    guard let route else { return try await relay(head).stream(framing) && head.keepsAlive }

    if head.headers.contains(name: "expect") { try await client.write(MessageHead(status: .continue).bytes) }
    let body = try await client.readBody(framing, limit: route.maximumBodyBytes)
    if route == .events {
      try await sendEvents(head, request)
      return false
    }
    var response: (head: MessageHead, body: ByteBuffer)
    do {
      let json = JSON(parsing: body)
      if StackDeployment.isEnded(by: route) { await end(deployment.take()) }
      var swarm = try await swarmView(for: route, body: json)
      if let stack = StackDeployment.stack(listedBy: request, route), deployment?.stack != stack {
        await end(deployment)
        deployment = StackDeployment(stack: stack, start: Int64(clamping: swarm.state.appliedIndex))
      }
      swarm.deployment = deployment
      if case .inspect(.tasks, let id) = route { swarm.endedTask = try await endedTask(id, in: swarm) }
      switch try swarm.answer(route, request, body: json) {
      case .document(let current) where route == .list(.tasks):
        let ended = try await endedTasks(for: request, in: swarm)
        response = Self.response(.ok, current.merging(.array(ended)))
      case .document(let document):
        response = Self.response(.ok, document)
      case .engine where route == .pruneNetworks && swarm.mayWrite(to: nil):
        let names = try swarm.prunableNetworks(request)
        response = try await engineResponse(to: head, body: body) { _ in nil }
        guard response.head.status == 200, let local = JSON(parsing: response.body) else { break }
        let deleted = try await (local["NetworksDeleted"]?.texts ?? []) + remove(networks: names, in: swarm)
        response.body = local.merging(["NetworksDeleted": deleted]).bytes
      case .engine where route == .inspectContainer:
        response = try await engineResponse(to: head, body: body, changing: swarm.addingNetworks)
      case .engine(let addition):
        response = try await engineResponse(to: head, body: body) { addition.map($0.merging) }
      case .write(let write):
        let made = try await carryOut(write, route, request, body: json, in: swarm)
        response = Self.response(made.status, made.reply)
      case .logs(let logs):
        if let gateway { try await send(logs, through: gateway) }
        return false
      }
      // A network that was never created ends with its last service, just before `docker stack rm` removes it.
      if case .remove(.networks, let id) = route, SwarmView.isID(id), response.head.status == 404 {
        response = Self.response(.noContent, nil)
      }
      if route == .ping {
        response.head.headers.replaceOrAdd(
          name: "Swarm", value: swarm.view.isWorker ? "active/worker" : "active/manager")
      }
    } catch let error as APIError {
      response = Self.response(error.status, error.document)
    }
    if !head.keepsAlive { response.head.headers.replaceOrAdd(name: "Connection", value: "close") }
    try await client.write(
      head.method == "HEAD" ? response.head.bytes : response.head.message(body: response.body))
    return head.keepsAlive && response.head.keepsAlive
  }

  private func createContainer(
    _ head: MessageHead, _ framing: MessageHead.Framing, with attacher: ContainerAttacher
  ) async throws -> Bool {
    if head.headers.contains(name: "expect") { try await client.write(MessageHead(status: .continue).bytes) }
    // A container's environment alone may have 2 MiB.
    var body = try await client.readBody(framing, limit: 16 << 20)
    var swarm = await peersView()
    swarm.author = await author(in: swarm)
    if let given = JSON(parsing: body), let attached = try await attacher.attaching(given, in: swarm) {
      body = attached.bytes
    }
    let response = try await relay(head).fetch(body: body)
    try await client.write(response.head.message(body: response.body))
    return head.keepsAlive && response.head.keepsAlive
  }

  /// - Parameter change: gives the document to send in place of a successful response's, or nil to keep that.
  private func engineResponse(to head: MessageHead, body: ByteBuffer, changing change: (JSON) -> JSON?)
    async throws -> (MessageHead, ByteBuffer)
  {
    let response = try await relay(head).fetch(body: body)
    guard response.head.status == 200, let document = JSON(parsing: response.body).flatMap(change) else {
      return response
    }
    return (response.head, document.bytes)
  }

  func relay(_ head: MessageHead) async throws -> EngineRelay {
    try await EngineRelay(raisingVersion(of: head), from: client, engineSocket: engineSocket)
  }

  private static func response(_ status: HTTPResponseStatus, _ document: JSON?) -> (MessageHead, ByteBuffer) {
    var head = MessageHead(status: status)
    guard let document else { return (head, ByteBuffer()) }
    head.headers.add(name: "Content-Type", value: "application/json")
    return (head, document.bytes)
  }
}
