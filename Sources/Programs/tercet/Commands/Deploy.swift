import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import StackFile

struct Deploy: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Creates or updates a stack from its stack files.",
    discussion: """
      Waits until all tasks are ready, all rollouts have ended, and every database is writable and has \
      validated its parameters. Exit codes: 1 if Postgres rejects a parameter or an update command fails, 3 if \
      a service was rolled back, 4 if the wait timed out, a rollout is paused or a service lacks its volumes.

      Ends with the URLs of the stack's routes. It waits up to 30 s for their first certificates, and warns of any \
      that is missing. It also warns of a service that answers with server errors (5xx).

      Examples:
        tercet deploy shop/stack.yml
        tercet deploy --build compose.yml
        tercet deploy stack.yml --stack shop --timeout 5m
        tercet deploy -c base.yml -c prod.yml --env-file prod.env shop
        ./render-stack | tercet deploy -c - shop
        tercet deploy stack.yml --detach
        tercet deploy stack.yml --prune
      """)

  @OptionGroup var file: StackArgument
  @Flag(
    help:
      "Remove the services that are no longer in the file, with their anonymous volumes, and any such `x-backup`."
  )
  var prune = false

  @OptionGroup var images: ImageOptions
  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let contents = try file.read(withBuilds: images.build)
    let stack = try await contents.stack.fitted(toNetworkOf: client)
    try await checkFormat(stack, client)
    let deployed = try await client.stack(named: stack.name)
    if !prune { try checkNothingIsRemoved(from: deployed, by: stack) }
    try await ChangeCheck.run(from: deployed, to: stack, directory: file.directory, client)
    try await checkNetwork(stack, client)
    // An older manager would run a job as an ordinary service.
    if stack.hasJobs { _ = try await client.status(isCurrent: true).supportedJobs() }
    if stack.ingress != nil, try await client.status(isCurrent: true).ingresses == nil {
      throw CommandFailure(
        .error, "nothing was changed: this manager's version lacks x-ingress; upgrade the managers")
    }
    if stack.ingress?.hasMoveSettings == true,
      try await client.nodes()?.featureLevel ?? 0 < FeatureLevel.pacesIngresses.rawValue
    {
      throw CommandFailure(
        .error,
        "nothing was changed: propagation_delay, rate_limit and placement in x-ingress need newer managers; "
          + "upgrade all of them")
    }
    // A manager that lists no ingresses would drop these fields of a job.
    if stack.hasJobEventsOrLimits, try await client.status(isCurrent: true).ingresses == nil {
      throw CommandFailure(
        .error, "nothing was changed: this manager's version lacks jobs' events and time limits; upgrade it")
    }
    // A manager that does not say what a loss would cost would drop the commands, and start the new version at once.
    if stack.hasUpdateCommands, try await client.status(isCurrent: true).redundancy == nil {
      throw CommandFailure(
        .error, "nothing was changed: this manager's version lacks commands around updates; upgrade it")
    }
    if stack.hasRoutes, try await client.status(isCurrent: true).routes == nil {
      throw CommandFailure(
        .error, "nothing was changed: this manager's version lacks routes; upgrade the managers")
    }
    if stack.certificates != nil { _ = try await client.status(isCurrent: true).supportedCertificates() }
    if stack.volumes != nil { _ = try await client.status(isCurrent: true).supportedVolumes() }
    async let warnings = stack.warnings(onNodesOf: client)
    let built = try await StackBuild(stack, from: contents, client).push(isSilent: cluster.json)
    let pinned = try await images.resolve(built.stack, client).deployment
    for warning in await warnings { StandardError.line("tercet: warning: \(warning)") }
    let secrets = try await StackSecrets(of: pinned, client)
    if secrets.obstacles.isEmpty { await printForecastWarnings(for: secrets.planned, client) }
    let submitted = try await secrets.upload(client)
    let commands = UpdateCommandGoal.all(in: stack)
    do {
      try await Change(
        client: client, cluster: cluster, waiting: waiting, stack: stack.name,
        pushes: built.reports, review: ResponseReview(stack: stack, client: client)
      ).make(
        .deploy(submitted),
        interrupted: "the deployment of \(stack.name) continues; see `tercet ps \(stack.name)`"
      ) { reply in
        DeployGoal(
          services: ServicesGoal(
            index: reply.index, names: stack.services.map { "\(stack.name)/\($0.name)" }),
          databases: stack.databases.map(\.name), ingress: stack.ingress == nil ? nil : stack.name,
          commands: commands)
      }
    } catch let failure as CommandFailure where failure.code == .error {
      for command in commands where !cluster.json { await command.showFailure(client) }
      throw failure
    }
    await printAssignedPorts(stack, client)
  }

  /// A request that fails here fails the deployment too, with the better message.
  private func printForecastWarnings(for stack: Stack, _ client: OperatorClient) async {
    guard
      !stack.databases.isEmpty || stack.secrets != nil
        || stack.services.contains(where: { $0.template.mounts.contains(where: \.isLocalStorage) })
    else {
      return
    }
    for warning in (try? await client.forecast(for: stack))?.warnings ?? [] {
      StandardError.line("tercet: warning: \(warning)")
    }
  }

  /// An older manager would drop the keys that it does not know. It has no forecast either.
  private func checkFormat(_ stack: Stack, _ client: OperatorClient) async throws {
    guard stack.withoutFormerlyIgnoredKeys.needsFullFormat,
      try await client.forecast(for: Stack(name: stack.name)) == nil
    else { return }
    throw CommandFailure(
      .error,
      "nothing was changed: the stack uses keys that this manager's version lacks; upgrade the managers")
  }

  /// The deployment has succeeded, so a failed request here is ignored.
  private func printAssignedPorts(_ stack: Stack, _ client: OperatorClient) async {
    let open = stack.databases.filter { $0.port == 0 }.map(\.name)
    guard
      !open.isEmpty || stack.services.contains(where: { $0.template.ports.contains { $0.published == 0 } }),
      let deployed = try? await client.stack(named: stack.name)
    else { return }
    for database in deployed.databases
    where open.contains(database.name) && database.port != DatabaseSpecification.standardPort {
      StandardError.line(
        "database \(database.name) has port \(database.port), which must be open between its nodes")
    }
    for (desired, service) in zip(stack.services, stack.keepingAssignedPorts(of: deployed.services).services)
    {
      for (asked, port) in zip(desired.template.ports, service.template.ports) where asked != port {
        StandardError.line(
          "\(stack.name)/\(service.name): port \(port.target)/\(port.transport) is published as \(port.published)"
        )
      }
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

  /// Refuses to remove services or volumes' backups without `--prune`: the file may be the wrong one, or incomplete.
  private func checkNothingIsRemoved(from deployed: Stack?, by stack: Stack) throws {
    var deployed = deployed
    deployed?.services.removeAll(where: \.isSwarmCronjob)
    let removed = Plan(from: deployed, to: stack).changes
      .filter { $0.kind == .service && $0.action == .remove }.map(\.name)
      .filter { name in !stack.providedServices.contains { $0.name == name } }
    guard removed.isEmpty else {
      throw CommandFailure(
        .error,
        "nothing was changed: \(removed.joined(separator: ", ")) of stack \(stack.name) would be removed, because the file does "
          + "not have it; to remove it, pass --prune")
    }
    let kept = (stack.volumes ?? []).filter { $0.backup != nil }.map(\.name)
    if let dropped = deployed?.volumes?.first(where: { $0.backup != nil && !kept.contains($0.name) }) {
      throw CommandFailure(
        .error,
        "nothing was changed: the backups of volume \(stack.name)/\(dropped.name) would end, because the file has no "
          + "`x-backup` for it; to end them, pass --prune")
    }
  }
}
