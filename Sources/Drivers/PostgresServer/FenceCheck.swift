/// Asks a server, as a client would, whether its loaded rules reject a role. An attempt that has no answer yet is
/// continued by the next call: a slow server would never answer new ones in time, and each costs it a process.
package struct FenceCheck {
  private var attempt: (server: ServerProcess.Identity, connection: Connection)?

  package init() {}

  /// Nil if the server does not tell within 200 ms. After a change of the rules, use a new `FenceCheck`.
  package mutating func holds(on server: ServerProcess) -> Bool? {
    let earlier = attempt.take().flatMap { $0.server == server.identity ? $0.connection : nil }
    guard let connection = earlier ?? Self.open(to: server) else { return nil }
    do {
      try connection.finishConnecting(within: .milliseconds(200))
      return false
    } catch PostgresError.connectionRefused(let code, let message) where code.hasPrefix("28") {
      // Otherwise no line has matched, or one behind the fence.
      return message.contains("pg_hba.conf rejects connection")
    } catch PostgresError.timeout {
      attempt = (server.identity, connection)
      return nil
    } catch {
      return nil
    }
  }

  private static func open(to server: ServerProcess) -> Connection? {
    try? Connection(opening: [
      ("host", "127.0.0.1"), ("port", server.port), ("user", "tercet_fence_check"), ("password", "none"),
      ("dbname", "postgres"), ("sslmode", "disable"), ("gssencmode", "disable"),
    ])
  }
}
