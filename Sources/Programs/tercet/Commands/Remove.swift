import APIClient
import APIDocuments
import ArgumentParser

struct Remove: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Removes a stack's services with their containers.",
    discussion: """
      The stack's named volumes stay on their nodes, and so do the anonymous volumes that its tasks have written to, \
      unless their service has the label tercet.disposable-volumes. `tercet volume ls` shows them.

      A stack that holds a database is refused: Tercet does not delete data. To remove its services alone, deploy a \
      file that has only its x-databases, with --prune. To remove a database, see `tercet db remove`.

      Example:
        tercet remove shop
      """)

  @Argument(help: "The stack's name.")
  var stack: String

  @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
  var isConfirmed = false

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let services = try await client.services(ofStack: stack).services
    let count = services.reduce(0) { $0 + $1.tasks.count }
    if !isConfirmed {
      try Question.confirm(
        "Remove stack \(stack) with \(services.count) service\(services.count == 1 ? "" : "s") "
          + "and \(count) running task\(count == 1 ? "" : "s")?")
    }
    try await cluster.submit(
      .remove(stack: stack), with: client, saying: "removed; the nodes stop its remaining containers")
  }
}
