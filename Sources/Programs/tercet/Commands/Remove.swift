import APIClient
import APIDocuments
import ArgumentParser

struct Remove: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove",
    abstract: "Removes a stack's services with their containers.",
    discussion: """
      Waits until the containers have stopped on every node that is reachable.

      The stack's named volumes stay on their nodes, and so do the anonymous volumes that its tasks have written to, \
      unless their service has the label tercet.disposable-volumes. `tercet volume ls` shows them.

      A stack that holds a database is refused: Tercet does not delete data. To remove its services alone, deploy a \
      file that has only its x-databases, with --prune. To remove a database, see `tercet db remove`.

      The backups of its volumes end. To delete the volumes, run `tercet volume remove --stack NAME` afterwards. \
      `tercet db prune` deletes the data of removed databases.

      Example:
        tercet remove shop
      """)

  @Argument(help: "The stack's name.", completion: .names(.stack))
  var stack: String

  @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
  var isConfirmed = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  var submittedNames: [(kind: NameKind, name: String?)] { [(.stack, stack)] }

  func run(with client: OperatorClient) async throws {
    let services = try await client.services(ofStack: stack).services
    let count = services.reduce(0) { $0 + $1.tasks.count }
    if !isConfirmed {
      if services.isEmpty { try await client.status().require(.stack, named: stack) }
      let volumes = try await client.volumes().volumes.filter { $0.name.hasPrefix(stack + "/") }
      let backedUp = volumes.filter(\.backedUp).map(\.name).joined(separator: ", ")
      try Question.confirm(
        (backedUp.isEmpty ? "" : "The backups of \(backedUp) will end. ")
          + "Remove stack \(stack) with \(services.count) service\(services.count == 1 ? "" : "s") "
          + "and \(count) running task\(count == 1 ? "" : "s")?")
    }
    var change = Change(
      client: client, cluster: cluster, waiting: waiting, stack: stack, followUp: "tercet status")
    change.announcement = { _ in "removed; the nodes stop its remaining containers" }
    try await change.make(.remove(stack: stack), interrupted: "\(stack) is removed, and its containers stop")
    {
      StoppedGoal(index: $0.index, scope: StackScope(stack), tasks: services.flatMap(\.tasks))
    }
    guard !cluster.json else { return }
    StandardError.line(
      "No data was deleted. `tercet volume remove --stack \(stack)` deletes the stack's volumes, and "
        + "`tercet db prune` the data of removed databases.")
  }
}
