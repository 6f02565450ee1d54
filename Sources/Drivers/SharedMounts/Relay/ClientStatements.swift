/// The statements that a client has prepared. Its requests may reach any of the pool's connections, which gets them then.
struct ClientStatements {
  /// The `Parse` message of each statement by its name, as the server gets it.
  private(set) var parses: [String: PostgresMessage] = [:]
  private var blockStatements: [String: BlockStatement] = [:]

  /// Notes the statement that a client's message prepares or closes, and returns the server's form of the message.
  mutating func admit(_ message: PostgresMessage) -> PostgresMessage {
    guard let name = message.statement else { return message }
    if message.type == PostgresMessage.Request.parse {
      blockStatements[name] = BlockStatement(parse: message)
    }
    let rewritten = blockStatements[name]?.rewriting(request: message) ?? message
    switch message.type {
    case PostgresMessage.Request.parse: parses[name] = rewritten.detached
    case PostgresMessage.Request.close:
      parses[name] = nil
      blockStatements[name] = nil
    default: break
    }
    return rewritten
  }

  /// The client's form of an answer. JuiceFS's driver names one statement in a request.
  func present(_ answer: [PostgresMessage], to request: [PostgresMessage]) -> [PostgresMessage] {
    guard !blockStatements.isEmpty, let name = request[0].statement, let block = blockStatements[name] else {
      return answer
    }
    return answer.map(block.rewriting(response:))
  }
}
