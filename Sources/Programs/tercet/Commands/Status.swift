import APIClient
import APIDocuments
import ArgumentParser

struct Status: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Shows the cluster's status, problems first.",
    discussion: """
      A manager with a quorum answers if there is one. Otherwise, or if the one named with --manager has none, the \
      answer is marked as stale. Exit code 0, even if there are problems.

      Examples:
        tercet status
        tercet status --manager b --json
      """)

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let status = try await client.status()
    let terminal = Terminal.standardOutput
    terminal.write(
      cluster.json ? JSON.text(status) + "\n" : StatusText(status: status, terminal: terminal).text)
  }
}
