import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct Restart: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "restart",
      abstract: "Restarts a database's servers in place, the secondary first.",
      discussion: """
        The primary stays the primary, and its clients are disconnected. Waits until the database is writable again.

        Examples:
          tercet db restart plone
          tercet db restart plone --node b
          tercet db restart plone --pending
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Option(
      help: ArgumentHelp("Restart only this node's server.", valueName: "name"), completion: .names(.node))
    var node: String?

    @Flag(
      help:
        "Restart only the servers with parameters that wait for it, or with replaced programs or libraries.")
    var pending = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let (status, index) = try await client.operableDatabase(named: database)
      let change = Change(database: database, client: client, cluster: cluster, waiting: waiting)
      let nodes = pending ? try pendingNodes(of: status) : node.map { [$0] } ?? []
      // To the cluster an empty list means all.
      if pending, nodes.isEmpty { return change.skip(at: index, "done; no restart is pending") }
      try await change.make(
        .restartDatabase(database, nodes: nodes),
        interrupted: "the restart of \(database) continues; see `tercet db status \(database)`"
      ) { DatabaseRequestGoal(index: $0.index, database: database, end: .writable) }
    }

    private func pendingNodes(of status: DatabaseStatus) throws -> [String] {
      let members = [status.primary, status.secondary].compactMap(\.self)
      if let node, !members.contains(node) {
        throw CommandFailure(.error, "database \(database) has no server on \(node); it is \(status.summary)")
      }
      return members.filter { member in
        guard node == nil || node == member else { return false }
        guard let server = status.servers.first(where: { $0.node == member }) else {
          StandardError.line("tercet: warning: \(member) does not report, and is not restarted")
          return false
        }
        return server.pendingRestart?.isEmpty == false
      }
    }
  }
}
