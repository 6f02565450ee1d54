import NIOCore
import Support

/// One connection from JuiceFS, which outlives any number of connections to the server.
///
/// | The server is lost | The client |
/// |---|---|
/// | Outside a transaction | waits while its request is repeated. JuiceFS only reads there, or writes or deletes a block by its key |
/// | Within a transaction | gets an error after which JuiceFS repeats the transaction |
/// | During a commit | waits until `CommitTokens` has the outcome, and then gets success or that error |
actor ClientSession {
  private typealias Request = PostgresMessage.Request

  private enum State {
    case idle
    /// The client has sent this `BEGIN`, which goes to the server with the next request to save a round trip.
    case beginning(PostgresMessage)
    case inTransaction(ServerConnection, PostgresMessage.TransactionStatus)
    /// The transaction has ended with its connection, and the client has yet to end it.
    case aborted
  }

  private enum Command {
    case begin, commit, rollback, ping, other

    init(_ request: [PostgresMessage]) {
      let text = request[0].type == Request.query ? request[0].strings(1)[0].lowercased() : ""
      self =
        switch text {
        case "commit": .commit
        case "rollback": .rollback
        case "-- ping": .ping
        default: text.split(separator: " ").first == "begin" ? .begin : .other
        }
    }
  }

  /// JuiceFS repeats a transaction after this SQLSTATE (`shouldRetry` in its pkg/meta/sql.go).
  private static let loss = PostgresMessage.error(
    code: "57P01", "the connection to the database was lost, and the transaction was rolled back")

  nonisolated let unownedExecutor: UnownedSerialExecutor
  private let client: PostgresSocket
  private let pool: ServerPool
  private let tokens: CommitTokens
  private let health: RelayHealth
  private var state = State.idle
  private var statements = ClientStatements()

  init(client: PostgresSocket, pool: ServerPool, tokens: CommitTokens, health: RelayHealth) {
    self.client = client
    self.pool = pool
    self.tokens = tokens
    self.health = health
    unownedExecutor = client.unownedExecutor
  }

  /// Serves the client until it leaves or the task is cancelled.
  func run() async {
    // Each error means that the client has left or that the relay stops, so nobody is there to be told.
    try? await withTaskCancellationHandler {
      guard try await greet() else { return }
      while let request = try await readRequest() {
        let wait = health.beginWait()
        defer { health.endWait(wait) }
        let answer = try await answer(request)
        await client.send(statements.present(answer, to: request))
      }
    } onCancel: {
      client.cancel()
    }
    await client.close(because: "the session has ended")
    if case .inTransaction(let connection, _) = state { await pool.release(connection) }
  }

  /// Accepts any user and database: only root can reach the socket. Returns false for a cancel request.
  private func greet() async throws(RelayError) -> Bool {
    var startup = try await client.readFrame()
    if startup.getInteger(at: startup.readerIndex) == PostgresMessage.tlsRequest {
      await client.send(bytes: ByteBuffer(string: "N"))
      startup = try await client.readFrame()
    }
    guard startup.readInteger() == PostgresMessage.protocolVersion else { return false }
    let wait = health.beginWait()
    defer { health.endWait(wait) }
    let parameters = try await pool.parameters()
    let accepted = PostgresMessage(
      type: PostgresMessage.Response.authentication, body: ByteBuffer(integer: Int32(0)))
    await client.send([accepted] + parameters + [.ready(.idle)])
    return true
  }

  /// The messages after which the client waits for an answer; nil if it says goodbye.
  private func readRequest() async throws(RelayError) -> [PostgresMessage]? {
    var request: [PostgresMessage] = []
    while true {
      let message = try await client.readMessage()
      request.append(statements.admit(message))
      switch message.type {
      case Request.terminate: return nil
      case Request.sync, Request.query: return request
      default: break
      }
    }
  }

  private func answer(_ request: [PostgresMessage]) async throws(RelayError) -> [PostgresMessage] {
    let command = Command(request)
    switch state {
    case .idle where command == .ping:
      // The driver asks whether its connection is alive, which it always is.
      return [PostgresMessage(type: PostgresMessage.Response.emptyQuery, strings: []), .ready(.idle)]
    case .idle where command == .begin:
      state = .beginning(request[0])
      return [.complete("BEGIN"), .ready(.open)]
    case .idle: return try await answerOnNewConnection(request)
    case .beginning where command == .commit || command == .rollback:
      state = .idle
      return [.complete(command == .commit ? "COMMIT" : "ROLLBACK"), .ready(.idle)]
    case .beginning(let begin): return try await answerOnNewConnection([begin] + request)
    case .inTransaction(let connection, .open) where command == .commit:
      return try await commit(on: connection)
    case .inTransaction(let connection, _):
      guard let answer = try? await connection.exchange(request, statements: statements.parses) else {
        await pool.release(connection)
        return abort(command)
      }
      await keepIfNeeded(connection, after: answer)
      return answer.messages
    case .aborted: return abort(command)
    }
  }

  private func answerOnNewConnection(_ request: [PostgresMessage]) async throws(RelayError)
    -> [PostgresMessage]
  {
    let (answer, connection) = try await pool.exchange(request, statements: statements.parses)
    await keepIfNeeded(connection, after: answer)
    return answer.messages
  }

  private func keepIfNeeded(_ connection: ServerConnection, after answer: ServerConnection.Answer) async {
    guard answer.status == .idle else {
      state = .inTransaction(connection, answer.status)
      return
    }
    state = .idle
    await pool.release(connection)
  }

  /// Fails every statement up to the transaction's end, because JuiceFS ignores the errors of some.
  private func abort(_ command: Command) -> [PostgresMessage] {
    guard command == .commit || command == .rollback else {
      state = .aborted
      return [Self.loss, .ready(.failed)]
    }
    state = .idle
    return [command == .commit ? Self.loss : .complete("ROLLBACK"), .ready(.idle)]
  }

  private func commit(on connection: ServerConnection) async throws(RelayError) -> [PostgresMessage] {
    let commit = tokens.begin()
    let answer = try? await connection.exchange([.query(commit.statement)])
    state = .idle
    // After an error in the token's statements, this closes the connection and so rolls the transaction back.
    await pool.release(connection)
    let failure: PostgresMessage?
    if let answer {
      failure = answer.error
    } else {
      failure = try await hasCommitted(commit) ? nil : Self.loss
    }
    tokens.end(commit, hasCommitted: failure == nil)
    return [failure ?? .complete("COMMIT"), .ready(.idle)]
  }

  /// Either answer could be a lie while the server refuses the question, for example with a full disk. So it asks again.
  private func hasCommitted(_ commit: CommitTokens.Commit) async throws(RelayError) -> Bool {
    while true {
      do {
        return try await pool.query(commit.resolution) == [["t"]]
      } catch .statementFailed(let message) {
        health.note(failure: .statementFailed(message))
        await pause(for: .seconds(1))
      }
    }
  }
}
