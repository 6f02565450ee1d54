import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct ReleaseCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "release",
    abstract: "Moves a single-replica service off the node that holds its local volumes, without the data.",
    discussion: """
      Stops the service's task and starts it on another node, if one fits, with whatever that node has in volumes \
      of the same names: usually nothing. The service then stays on the new node. Services that share one of its \
      volumes move with it. No data is copied or deleted.

      Example:
        tercet release shop/search
      """)

  @Argument(help: ArgumentHelp("The service.", valueName: "stack/service"), transform: Self.name)
  var service: ServiceArgument

  @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
  var isConfirmed = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let service = try await self.service.name(in: client)
    let services = try await client.status(isCurrent: true).services
    guard let status = services.first(where: { $0.name == service.description }) else {
      throw CommandFailure(.error, "there is no service \(service); `tercet status` lists the services")
    }
    guard let pin = status.pin else {
      throw CommandFailure(.error, "\(service) is not pinned to a node, so there is nothing to release")
    }
    let names = [status.name] + pin.sharedWith
    if !isConfirmed {
      let volumes = Set(services.filter { names.contains($0.name) }.flatMap { $0.pin?.volumes ?? [] })
      try Question.confirm(
        "Move \(names.joined(separator: ", ")) off node \(pin.node) and leave the data in "
          + "\(volumes.sorted().joined(separator: ", ")) behind?")
    }
    try await Change(client: client, cluster: cluster, waiting: waiting).make(
      .release(service, node: pin.node), interrupted: "\(service) is released and moves on; see `tercet ps`"
    ) { ServicesGoal(index: $0.index, names: names) }
  }

  private static func name(_ text: String) throws -> ServiceArgument {
    guard let name = ServiceArgument(argument: text) else {
      throw ValidationError("write STACK/SERVICE, such as shop/search")
    }
    return name
  }
}
