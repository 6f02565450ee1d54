import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import StackFile

struct Deploy: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "deploy",
    abstract: "Creates or updates a stack from its stack files.",
    discussion: """
      Waits until all tasks are ready, all rollouts have ended, and every database is writable and has \
      validated its parameters. It also waits until new shared volumes have their files. Exit codes: 1 if Postgres \
      rejects a parameter, an update command fails or a volume cannot be shared, 3 if \
      a service was rolled back, 4 if the wait timed out, a rollout is paused or a service lacks its volumes.

      Ends with the URLs of the stack's routes. It waits up to 30 s for their first certificates, and warns of any \
      that is missing. It also warns of a service that answers with server errors (5xx).

      Examples:
        tercet deploy shop/stack.yml
        tercet deploy --build compose.yml
        tercet deploy stack.yml --stack shop --timeout 5m
        tercet deploy -c base.yml -c prod.yml --env-file prod.env shop
        tercet deploy --profile workers compose.yml
        ./render-stack | tercet deploy -c - shop
        tercet deploy stack.yml --detach
        tercet deploy stack.yml --prune
      """)

  @OptionGroup var file: StackArgument
  @Flag(
    help: ArgumentHelp(
      "Remove the services that are no longer in the file, and end the backups and protections that it lacks.",
      discussion: "Named volumes and written anonymous volumes are kept; see `tercet volume ls`.")
  )
  var prune = false

  @OptionGroup var images: ImageOptions
  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let contents = try file.read(withBuilds: images.build)
    try await client.requireLevel(for: contents.stack)
    let network = NetworkLookup(client)
    try await contents.checkNetworks(in: network)
    try await contents.checkTraefik(onNodesOf: client)
    let stack = try await contents.stack.fitted(to: network)
    try await DeployCheck(
      stack: stack, inactiveServices: contents.inactiveServices, directory: file.directory, prunes: prune,
      network: network, client: client
    ).run()
    try await SecretUploads.withdrawingOnFailure(client) { uploads in
      let upload = try await upload(stack, from: contents, with: &uploads, client)
      try await submit(upload, of: stack, client)
    }
    await printAssignedPorts(stack, client)
  }

  /// The result of sending a stack's images and large secrets ahead of the deployment.
  private struct Upload {
    /// The stack to submit, with its images pinned.
    let deployment: Stack
    let pushes: [ImagePush.Report]
  }

  /// Builds, pushes and pins the images, prints the warnings about nodes and placement, and uploads the secrets.
  private func upload(
    _ stack: Stack, from contents: StackFile.Contents, with uploads: inout SecretUploads,
    _ client: OperatorClient
  ) async throws -> Upload {
    async let warnings = stack.warnings(onNodesOf: client)
    let built = try await StackBuild(stack, from: contents, client).push(isSilent: cluster.json)
    let pinned = try await images.resolve(built.stack, buildable: contents.buildableServices, client)
      .deployment
    StandardError.warn(await warnings)
    let secrets = try await StackSecrets(of: pinned, client)
    if secrets.obstacles.isEmpty { try await checkForecast(for: secrets.planned, client) }
    return Upload(deployment: try await secrets.upload(with: &uploads), pushes: built.reports)
  }

  /// Submits the deployment and waits for it. If an update command fails, its output is shown.
  private func submit(_ upload: Upload, of stack: Stack, _ client: OperatorClient) async throws {
    let commands = UpdateCommandGoal.all(in: stack)
    let shared = stack.sharedVolumes == nil ? [] : try await client.volumes().volumes.compactMap(\.shared)
    let sharingFailures = Dictionary(shared.map { ($0.source, $0.failures) }, uniquingKeysWith: max)
    var change = Change(
      client: client, cluster: cluster, waiting: waiting, stack: stack.name,
      pushes: upload.pushes, review: ResponseReview(stack: stack, client: client), prunes: prune)
    // A task that has to leave its node for a new constraint counts as ready until the leader moves it.
    change.sideEffects = SideEffects(givingTimeTo: stack.services.map { "\(stack.name)/\($0.name)" })
    do {
      try await change.make(
        .deploy(upload.deployment),
        interrupted: "the deployment of \(stack.name) continues; see `tercet ps \(stack.name)`"
      ) { reply in
        DeployGoal(
          services: ServicesGoal(
            index: reply.index, names: stack.services.map { "\(stack.name)/\($0.name)" }),
          databases: stack.databases.map(\.name), ingress: stack.ingress == nil ? nil : stack.name,
          commands: commands, sharingFailures: sharingFailures)
      }
    } catch let failure as CommandFailure where failure.code == .error {
      for command in commands where !cluster.json { await command.showFailure(client) }
      throw failure
    }
  }

  /// Prints the forecast's warnings, and refuses a stack whose volumes cannot be located or mounted.
  private func checkForecast(for stack: Stack, _ client: OperatorClient) async throws {
    guard
      !stack.databases.isEmpty || stack.secrets != nil
        || stack.services.contains(where: { $0.template.mounts.contains(where: \.isLocalStorage) })
    else {
      return
    }
    do {
      let forecast = try await client.forecast(locatingVolumesOf: stack)
      let mounts = try await MountCheck(of: forecast, inStack: stack.name, client)
      guard mounts.refusals.isEmpty else {
        throw CommandFailure(
          .error, "nothing was changed: " + (mounts.refusals + mounts.warnings).joined(separator: "\n"))
      }
      StandardError.warn(ofManager: forecast.warnings)
      for warning in mounts.warnings { StandardError.warn(.nodeNotReady, warning) }
    } catch is ClientError {
      // The deployment then fails for the same reason, with a better message.
    }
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

}
