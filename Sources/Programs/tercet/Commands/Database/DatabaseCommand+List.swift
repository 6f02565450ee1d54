import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the databases.",
      discussion: """
        `tercet db status` shows their members and problems. With --json, both commands print the same.

        Example:
          tercet db ls
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      var table = TextTable(["database", "stack", "port", "primary", "secondary", "state"])
      for database in status.databases {
        table.add([
          database.name, database.stack, database.port.map(String.init) ?? "-", database.primary ?? "-",
          database.secondary ?? "-", database.condition,
        ])
      }
      cluster.show(
        Status.Document(status.databases, in: status),
        or: status.databases.isEmpty ? "There are no databases." : table.text)
    }
  }
}
