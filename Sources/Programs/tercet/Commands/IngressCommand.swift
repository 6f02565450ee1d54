import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct IngressCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ingress", abstract: "Shows or moves the addresses at which stacks take their visitors.",
    subcommands: [List.self, Move.self], defaultSubcommand: List.self)

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists each stack's ingress and its holder.",
      discussion: """
        STANDBY lists the nodes that could take over now. The reasons why others could not follow the table.

        Examples:
          tercet ingress
          tercet ingress ls --json
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      let ingresses = status.ingresses ?? []
      let terminal = Terminal.standardOutput
      guard !cluster.json else { return terminal.line(JSON.text(ingresses)) }
      guard !ingresses.isEmpty else { return terminal.line("No stack has `x-ingress`.") }
      terminal.write(ingresses.table)
      for ingress in ingresses where !ingress.obstacles.isEmpty {
        terminal.line("! \(ingress.stack): \(ingress.obstacles)".escapingControls)
      }
    }
  }

  struct Move: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "move",
      abstract: "Moves a stack's ingress to another node.",
      discussion: """
        The old holder serves until the jobs that follow the move have succeeded and the propagation delay has \
        passed, and then finishes its connections. The command waits for that, and fails if a job fails three \
        times. The ingress stays until its node is lost, drained or unfit.

        Examples:
          tercet ingress move shop
          tercet ingress move shop b
        """)

    @Argument(help: "The stack's name.", completion: .names(.stack))
    var stack: String

    @Argument(
      help: "The new holder; by default a fit node, in another zone if there is one.",
      completion: .names(.node))
    var node: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    var submittedNames: [(kind: NameKind, name: String?)] { [(.stack, stack), (.node, node)] }

    func run(with client: OperatorClient) async throws {
      let status = try await client.status(isCurrent: true)
      guard let ingress = status.ingresses?.first(where: { $0.stack == stack }) else {
        throw CommandFailure(
          .error, "nothing was changed: stack \(stack) has no ingress; see `tercet ingress`")
      }
      func zone(_ name: String?) -> String? { status.nodes.first { $0.name == name }?.zone }
      let others = ingress.fitNodes.filter { $0 != ingress.holder }
      guard let target = node ?? others.first(where: { zone($0) != zone(ingress.holder) }) ?? others.first
      else {
        throw CommandFailure(.error, "nothing was changed: no other node is fit; see `tercet ingress`")
      }
      try await Change(client: client, cluster: cluster, waiting: waiting, followUp: "tercet ingress").make(
        .moveIngress(stack: stack, node: target),
        interrupted: "the move of the ingress continues; see `tercet ingress`"
      ) { IngressMoveGoal(index: $0.index, stack: stack, target: target) }
    }
  }
}

extension [IngressStatus] {
  /// The table of the ingresses; empty if there are none.
  var table: String {
    guard !isEmpty else { return "" }
    var table = TextTable(["ingress", "address", "state", "standby"])
    for ingress in self {
      let standby = ingress.fitNodes.filter { $0 != ingress.holder }.joined(separator: ", ")
      table.add([
        ingress.stack, ingress.addresses.first ?? "-", ingress.summary, standby.isEmpty ? "-" : standby,
      ])
      for address in ingress.addresses.dropFirst() { table.add(["", address]) }
    }
    return table.text + "\n"
  }
}
