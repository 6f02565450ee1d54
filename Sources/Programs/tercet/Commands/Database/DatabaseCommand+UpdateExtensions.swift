import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct UpdateExtensions: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "update-extensions",
      abstract: "Updates a database's extensions to the versions that are installed on its primary's node.",
      discussion: """
        Run it after `tercet db upgrade`, or after you have upgraded an extension's package on both nodes. The \
        database keeps serving. Each update is one transaction and cannot be undone. If one fails, the others are \
        still tried, and the exit code is 1.

        Examples:
          tercet db update-extensions shop --check
          tercet db update-extensions shop
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Flag(help: "Only list the extensions that would be updated.")
    var check = false

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status(isCurrent: true).database(named: database)
      guard status.writable, let node = status.primary else {
        throw CommandFailure(.error, "the primary of \(database) does not serve: it is \(status.condition)")
      }
      let result: ExtensionUpdates
      do {
        if !check, !cluster.json { StandardError.line("updating the extensions of \(database) on \(node)") }
        result = try await client.extensionUpdates(
          of: database, applying: !check, at: client.manager(on: node))
      } catch let failure as NodeFailure {
        throw CommandFailure(.error, "node \(node): \(failure)")
      }
      let lines = result.extensions.map {
        let outcome = $0.failure.map { "failed: \($0)" } ?? (check ? "available" : "updated")
        return "\($0.name) \($0.from) -> \($0.to): \(outcome)"
      }
      cluster.show(
        result,
        or: lines.isEmpty ? "the extensions of \(database) are up to date" : lines.joined(separator: "\n"))
      if result.extensions.contains(where: { $0.failure != nil }) { throw CommandFailure(.error, nil) }
    }
  }
}
