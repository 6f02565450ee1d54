import NIOCore

/// One session on the primary, which serves one client at a time.
actor ServerConnection {
  /// The server's messages for one request, with the last `ReadyForQuery`.
  struct Answer: Sendable {
    var messages: [PostgresMessage] = []
    var status = PostgresMessage.TransactionStatus.idle

    var error: PostgresMessage? { messages.first { $0.type == PostgresMessage.Response.error } }

    /// - Throws: if the answer has an error.
    func rows() throws(RelayError) -> [[String]] {
      if let error { throw .statementFailed(error.field("M")) }
      return messages.filter { $0.type == PostgresMessage.Response.dataRow }.map(\.columns)
    }
  }

  private typealias Request = PostgresMessage.Request
  private typealias Response = PostgresMessage.Response

  /// SQLSTATEs that say nothing about the request: the server is read-only, or an operator has cancelled the statement.
  private static let transientErrors: Set = ["25006", "57014"]
  /// A client closes a statement only on the connection that it has at that moment, so the others collect statements.
  private static let statementLimit = 500

  nonisolated let socket: PostgresSocket
  nonisolated let unownedExecutor: UnownedSerialExecutor
  /// The `ParameterStatus` messages of the login.
  nonisolated let parameters: [PostgresMessage]
  /// The body of the `Parse` message of each statement that the session has.
  private var prepared: [String: ByteBuffer] = [:]
  private var status = PostgresMessage.TransactionStatus.idle

  init(socket: PostgresSocket, parameters: [PostgresMessage]) {
    self.socket = socket
    self.parameters = parameters
    unownedExecutor = socket.unownedExecutor
  }

  /// Whether another client can use the connection.
  var isReusable: Bool {
    status == .idle && prepared.count < Self.statementLimit && socket.assumeIsolated { $0.isQuiet }
  }

  /// Sends a request that ends with `Sync` or is one `Query`, and returns the whole answer. A `Query` before
  /// the request begins its transaction, and has no part in the answer.
  ///
  /// - Parameter statements: the client's `Parse` messages by name. The session first gets those that it lacks.
  /// - Throws: `RelayError.unavailable`, after which the connection is closed.
  func exchange(_ request: [PostgresMessage], statements: [String: PostgresMessage] = [:])
    async throws(RelayError) -> Answer
  {
    let preamble = preparation(for: request, statements: statements)
    let begin = request.count > 1 && request[0].type == Request.query ? [request[0]] : []
    await socket.send(begin + preamble + request.dropFirst(begin.count))
    var answer: Answer
    do {
      answer = try await withTaskCancellationHandler {
        if !begin.isEmpty { _ = try await readAnswer().rows() }
        return try await readAnswer()
      } onCancel: {
        socket.cancel()
      }
    } catch {
      await socket.close(because: "\(error)")
      throw .unavailable("\(error)")
    }
    status = answer.status
    if answer.error != nil {
      // The server has skipped the messages after the error.
      for message in preamble + request where message.type == Request.parse {
        prepared[message.statement ?? ""] = nil
      }
    }
    let confirmations = answer.messages.prefix(preamble.count).prefix {
      $0.type == Response.closeComplete || $0.type == Response.parseComplete
    }
    answer.messages.removeFirst(confirmations.count)
    return answer
  }

  func query(_ text: String) async throws(RelayError) -> [[String]] {
    try await exchange([.query(text)]).rows()
  }

  /// Says goodbye first, or the server would log a broken connection.
  func close() async {
    await socket.send([PostgresMessage(type: Request.terminate, strings: [])])
    await socket.close(because: "the connection is not needed")
  }

  /// The messages that give the session the client's statements. Closing an unknown statement is not an error.
  private func preparation(for request: [PostgresMessage], statements: [String: PostgresMessage])
    -> [PostgresMessage]
  {
    var preamble: [PostgresMessage] = []
    // Any simple query destroys the unnamed statement.
    prepared[""] = nil
    for message in request {
      guard let name = message.statement else { continue }
      switch message.type {
      case Request.close: prepared[name] = nil
      case Request.parse:
        preamble.append(.close(statement: name))
        prepared[name] = message.detached.body
      default:
        guard let parse = statements[name], prepared[name] != parse.body else { continue }
        preamble += [.close(statement: name), parse]
        prepared[name] = parse.body
      }
    }
    return preamble
  }

  private func readAnswer() async throws(RelayError) -> Answer {
    var answer = Answer()
    while true {
      let message = try await socket.readMessage()
      answer.messages.append(message)
      switch message.type {
      case Response.readyForQuery:
        var body = message.body
        answer.status = .init(rawValue: body.readInteger() ?? 0) ?? .failed
        return answer
      case Response.error where message.field("V") != "ERROR":
        throw .unavailable(message.field("M"))
      case Response.error where Self.transientErrors.contains(message.field("C")):
        throw .unavailable(message.field("M"))
      // The wait for the standby was interrupted. Postgres goes on to report success, although only it has the commit.
      case Response.notice where message.field("R") == "SyncRepWaitForLSN":
        throw .unavailable(message.field("M"))
      default: break
      }
    }
  }
}
