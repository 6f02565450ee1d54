import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Deploy: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Makes a stack what its file says.",
    discussion: """
      Waits until every task of every service is at work, no rollout moves any more, and every database takes \
      writes and has validated its parameters. Exit codes: 1 when Postgres rejects a parameter, 3 when a service \
      was rolled back, 4 when it was not finished in time or a rollout is paused.

      Examples:
        tercet deploy shop/stack.yml
        tercet deploy stack.yml --stack shop --timeout 5m
        tercet deploy stack.yml --detach
        tercet deploy stack.yml --prune
      """)

  @OptionGroup var file: StackArgument
  @Flag(help: "Remove the services that are no longer in the file, with their anonymous volumes.")
  var prune = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let stack = try file.read()
    if !prune { try await checkWhole(stack, client) }
    try await checkNetwork(stack, client)
    let submitted = try await StackSecrets(of: stack, client).upload(client)
    try await Change(client: client, cluster: cluster, waiting: waiting, stack: stack.name).make(
      .deploy(submitted),
      interrupted: "the deployment of \(stack.name) goes on; see `tercet ps \(stack.name)`"
    ) { reply in
      DeployGoal(
        services: ServicesGoal(index: reply.index, names: stack.services.map { "\(stack.name)/\($0.name)" }),
        databases: stack.databases.map(\.name))
    }
  }

  /// An older manager would ignore the names, and remove the services that they replace.
  private func checkNetwork(_ stack: Stack, _ client: OperatorClient) async throws {
    let refusal = stack.refusalWithoutNetwork
    guard refusal != nil || stack.services.count > 1,
      try await client.status(isCurrent: true).network?.active != true
    else { return }
    if let refusal { throw CommandFailure(.error, "nothing was changed: \(refusal)") }
    StandardError.line(
      "tercet: warning: services find each other by name on the same node only; run `tercet network enable`")
  }

  /// A file that lacks a service may be the wrong one, or a part.
  private func checkWhole(_ stack: Stack, _ client: OperatorClient) async throws {
    let removed = Plan(from: try await client.stack(named: stack.name), to: stack).changes
      .filter { $0.kind == .service && $0.action == .remove }.map(\.name)
      .filter { name in !stack.providedServices.contains { $0.name == name } }
    guard removed.isEmpty else {
      throw CommandFailure(
        .error,
        "nothing was changed: \(removed.joined(separator: ", ")) of stack \(stack.name) would go, because the file does "
          + "not have it; if it is to go, say --prune")
    }
  }
}
