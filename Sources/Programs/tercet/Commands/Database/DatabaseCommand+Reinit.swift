import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct Reinit: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "reinit",
      abstract: "Replaces the secondary's data with a full copy of the primary's.",
      discussion: """
        Waits until the database is replicated again. Until then it stays writable, but cannot fail over. The old \
        data stays until the copy is complete.

        Examples:
          tercet db reinit plone b --timeout 1h
          tercet db reinit plone b --cancel
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Argument(help: "The secondary's node.", completion: .names(.node))
    var node: String

    @Flag(help: "Cancel the copy; the secondary resumes with its old data.")
    var cancel = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if cancel { return try await cancelCopy(client) }
      // A reinitialization would cancel the coming failover.
      guard try await client.operableDatabase(named: database).database.writable else {
        throw CommandFailure(
          .error, "nothing was changed: the primary of \(database) takes no writes; see `tercet db status`")
      }
      try await Change(database: database, client: client, cluster: cluster, waiting: waiting).make(
        .reinitDatabase(database, node: node),
        interrupted: "the copy to \(node) continues; see `tercet db status \(database)`"
      ) { DatabaseRequestGoal(index: $0.index, database: database, end: .copied(node: node)) }
    }

    private func cancelCopy(_ client: OperatorClient) async throws {
      let request = try await client.operableDatabase(named: database).database.request
      guard request?.kind == .reinit, request?.nodes == [node] else {
        throw CommandFailure(.error, "nothing was changed: \(database) is not being reinitialized on \(node)")
      }
      try await Change(database: database, client: client, cluster: cluster, waiting: waiting).make(
        .cancelReinit(database: database),
        interrupted: "the copy is cancelled, and \(node) catches up; see `tercet db status \(database)`"
      ) { DatabaseRequestGoal(index: $0.index, database: database, end: .replicated) }
    }
  }
}
