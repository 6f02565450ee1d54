internal import Manager
internal import NIOCore
internal import NIOHTTP1

/// Serves the requests of one connection in order, each from cluster state, from the engine, or from both.
struct ClientSession: Sendable {
  /// For requests that are not streamed to the engine.
  private static let maximumBodyBytes = 1 << 20

  let client: Connection
  let engineSocket: String
  let view: @Sendable () async -> ClusterView

  func run() async {
    defer { client.close() }
    do {
      try await withTaskCancellationHandler {
        while try await serve(client.readHead()) {}
      } onCancel: {
        client.close()
      }
    } catch let error as APIError {
      await refuse(error)
    } catch {
      // The client or the engine has closed its connection.
    }
  }

  /// Sends an error and closes the connection.
  func refuse(_ error: APIError) async {
    var (head, body) = Self.response(error.status, error.document)
    head.headers.add(name: "Connection", value: "close")
    try? await client.write(head.message(body: body))
    client.close()
  }

  /// - Returns: whether the connection can carry another request.
  private func serve(_ head: MessageHead) async throws -> Bool {
    let framing = try head.requestFraming()
    let request = APIRequest(
      method: head.method, target: head.target, userAgent: head.headers.first(name: "user-agent"))
    guard let route = Route(request) else { return try await relay(head).stream(framing) && head.keepsAlive }

    if head.headers.contains(name: "expect") { try await client.write(MessageHead(status: .continue).bytes) }
    let body = try await client.readBody(framing, limit: Self.maximumBodyBytes)
    var response: (head: MessageHead, body: ByteBuffer)
    do {
      let answer = try SwarmView(await view()).answer(route, request, body: JSON(parsing: body))
      response = try await self.response(answer, to: head, body: body)
      if route == .ping { response.head.headers.replaceOrAdd(name: "Swarm", value: "active/manager") }
    } catch let error as APIError {
      response = Self.response(error.status, error.document)
    }
    if !head.keepsAlive { response.head.headers.replaceOrAdd(name: "Connection", value: "close") }
    try await client.write(
      head.method == "HEAD" ? response.head.bytes : response.head.message(body: response.body))
    return head.keepsAlive && response.head.keepsAlive
  }

  private func response(_ answer: Answer, to head: MessageHead, body: ByteBuffer) async throws -> (
    MessageHead, ByteBuffer
  ) {
    switch answer {
    case .document(let document):
      return Self.response(.ok, document)
    case .engine(let addition):
      let response = try await relay(head).fetch(body: body)
      guard let addition, response.head.status == 200, let document = JSON(parsing: response.body) else {
        return response
      }
      return (response.head, document.merging(addition).bytes)
    }
  }

  private func relay(_ head: MessageHead) async throws -> EngineRelay {
    try await EngineRelay(raisingVersion(of: head), from: client, engineSocket: engineSocket)
  }

  private static func response(_ status: HTTPResponseStatus, _ document: JSON) -> (MessageHead, ByteBuffer) {
    var head = MessageHead(status: status)
    head.headers.add(name: "Content-Type", value: "application/json")
    return (head, document.bytes)
  }
}
