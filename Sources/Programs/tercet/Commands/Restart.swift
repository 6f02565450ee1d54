import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Restart: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "restart",
    abstract: "Replaces a service's tasks with new ones of the same version.",
    discussion: """
      A rolling restart by the service's `update_config`, like `docker service update --force`. The image stays the \
      same build, and `tercet rollback` still returns to the version before the last update.

      Examples:
        tercet restart shop/web
      """)

  @Argument(help: ArgumentHelp("The service.", valueName: "stack/service"), completion: .names(.service))
  var service: ServiceArgument

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  var submittedNames: [(kind: NameKind, name: String?)] { [(.service, service.onlyName)] }

  func run(with client: OperatorClient) async throws {
    let name = try await service.name(in: client)
    try await Change(client: client, cluster: cluster, waiting: waiting, stack: name.stack).make(
      .restart(name), interrupted: "the restart of \(name) continues; see `tercet ps \(name.stack)`"
    ) { ServicesGoal(index: $0.index, names: [name.description]) }
  }
}
