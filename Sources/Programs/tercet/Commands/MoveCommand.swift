import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct MoveCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "move", abstract: "Moves a single-replica service to another node, with its local volumes.",
    discussion: """
      Copies the data while the service runs, stops it, copies the rest and starts it on the new node. Services that \
      share one of its volumes move with it. If a step fails, the service goes on where it was. The old node keeps its \
      data under another name. Both nodes need rsync. Volumes that are on several nodes come together.

      Examples:
        tercet move plone/zeo b
        tercet move plone/zeo --cancel
      """)

  @Argument(help: ArgumentHelp("The service.", valueName: "stack/service"), completion: .names(.service))
  var service: ServiceArgument

  @Argument(help: "The new node; the one with the fewest tasks if left out.", completion: .names(.node))
  var node: String?

  @Flag(help: "Cancel the service's running move.")
  var cancel = false

  @OptionGroup var waiting: BackupCommand.Wait
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if cancel, node != nil { throw ValidationError("--cancel takes no node") }
  }

  var submittedNames: [(kind: NameKind, name: String?)] { [(.service, service.onlyName), (.node, node)] }

  func run(with client: OperatorClient) async throws {
    let name = try await service.name(in: client).description
    let status = try await client.status(isCurrent: true)
    var change = Change(client: client, cluster: cluster, waiting: waiting.options, followUp: "tercet status")
    guard !cancel else {
      let moving = status.moves?.first { $0.succeeded == nil && $0.services.contains(name) }?.services ?? []
      change.sideEffects = await .returning(client) { moving.contains($0.name) }
      try await change.make(.move(MoveOrder(service: name, cancel: true)), interrupted: "it is cancelled") {
        AppliedGoal(index: $0.index)
      }
      return
    }
    let homes = status.services.first { $0.name == name }?.pin?.nodes ?? []
    if homes.isEmpty, let shared = status.sharedVolumes?.first(where: { $0.services.contains(name) }) {
      throw CommandFailure(
        .error,
        "nothing was changed: \(name) has no data to move, because volume \(shared.name) is stored in database "
          + "\(shared.database). Constraints and `tercet node drain` move its tasks, and "
          + "`tercet db promote \(shared.database)` moves the database's primary")
    }
    let order = MoveOrder(service: name, node: node ?? (homes.count > 1 ? homes[0] : nil))
    // One move takes the volumes of one node.
    if let target = order.node, homes.count(where: { $0 != target }) > 1 {
      return try await gather(name, on: target, change)
    }
    try await change.make(
      .move(order),
      interrupted: "the move continues; see `tercet status`, or run `tercet move \(name) --cancel`"
    ) { MoveGoal(index: $0.index, service: name, isUnchanged: $0.outcome == .unchanged) }
  }

  private func gather(_ name: String, on node: String, _ change: Change) async throws {
    let order = BatchOrder.gather(service: name, node: node)
    let interrupted = "the moves continue"
    guard !waiting.detach else {
      try await change.make(.batch(order), interrupted: interrupted) { AppliedGoal(index: $0.index) }
      return
    }
    let end = try await BatchWatch(client: change.client, isSilent: cluster.json, timeout: waiting.timeout)
      .run(order, interrupted: interrupted)
    if let failure = end.failure { throw change.fail(failure, at: end.index) }
    try await change.finish(with: ServicesGoal(index: end.index, names: [name]))
  }
}
