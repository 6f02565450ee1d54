import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct Activity: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "activity",
      abstract: "Shows a database's sessions, their queries and who blocks whom, or ends a session.",
      discussion: """
        It lists the primary and the secondary, with the blocking sessions first. The table has the first 200 \
        characters of each query; --json has more, and all sessions. A viewer sees no queries. The exit code is 1 if \
        the primary does not answer. Tercet's own sessions cannot be ended.

        Examples:
          tercet db activity shop
          tercet db activity shop --end 4711-0c93fa
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Flag(help: "Also list Tercet's sessions, those of shared volumes, and Postgres' background processes.")
    var all = false

    @Option(help: ArgumentHelp("End this session, which rolls back its transaction.", valueName: "session"))
    var end: String?

    @Option(
      help: ArgumentHelp("Cancel this session's running query, and keep the session.", valueName: "session"))
    var cancel: String?

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Document: Encodable {
      struct Server: Encodable {
        let node: String
        let isPrimary: Bool
        var sessions: [ServerActivity.Session]?
        /// Why the sessions are missing.
        var error: String?
      }

      let database: String
      let servers: [Server]
    }

    func validate() throws {
      if end != nil, cancel != nil { throw ValidationError("give either --end or --cancel") }
    }

    func run(with client: OperatorClient) async throws {
      let status = try await client.status(isCurrent: true).database(named: database)
      var servers: [Document.Server] = []
      for node in try status.serverNodes() {
        let server = try await server(on: node, isPrimary: node == status.primary, client)
        servers.append(server)
        if let id = end ?? cancel, (server.sessions ?? []).contains(where: { $0.id == id }) {
          return try await interrupt(id, on: node, client)
        }
      }
      if let id = end ?? cancel { throw CommandFailure(.error, absence(of: id, from: servers)) }
      cluster.show(Document(database: database, servers: servers), or: text(of: servers))
      if servers[0].error != nil { throw CommandFailure(.error, nil) }
    }

    private func server(on node: String, isPrimary: Bool, _ client: OperatorClient) async throws
      -> Document.Server
    {
      var server = Document.Server(node: node, isPrimary: isPrimary)
      do {
        server.sessions = try await client.activity(ofDatabase: database, at: client.manager(on: node))
          .sessions
      } catch let failure as NodeFailure {
        if failure.code == .forbidden { throw CommandFailure(.error, failure.description) }
        server.error = failure.description
      }
      return server
    }

    private func text(of servers: [Document.Server]) -> String {
      servers.map { server in
        let title = "\(database) on \(server.node) (\(server.isPrimary ? "primary" : "secondary"))"
        let lines =
          server.sessions.map { ServerActivity(sessions: $0).lines(showsAll: all) }
          ?? [Terminal.standardOutput.paint("! node \(server.node): \(server.error ?? "")", .red)]
        return ([title] + lines).joined(separator: "\n")
      }.joined(separator: "\n\n")
    }

    private func interrupt(_ id: String, on node: String, _ client: OperatorClient) async throws {
      let result: SessionInterruption
      do {
        result = try await client.interrupt(
          session: id, ofDatabase: database, ending: end != nil, at: client.manager(on: node))
      } catch let failure as NodeFailure {
        throw CommandFailure(.error, "node \(node): \(failure)")
      }
      let done =
        end == nil ? "cancelled the query of session \(id) on \(node)" : "ended session \(id) on \(node)"
      let pending =
        "session \(id) on \(node) has the signal, but has not ended yet; it may be waiting for the disk"
      cluster.show(result, or: result.done ? done : pending)
      if !result.done { throw CommandFailure(.error, nil) }
    }

    private func absence(of id: String, from servers: [Document.Server]) -> String {
      let silent = servers.compactMap { server in
        server.error.map { "; node \(server.node) was not searched: \($0)" }
      }
      let hint =
        id.contains("-")
        ? "it may have ended"
        : "a pid can be reused, so give the whole ID from `tercet db activity \(database)`"
      return "database \(database) has no session \(id): \(hint)" + silent.joined()
    }
  }
}
