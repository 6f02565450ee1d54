import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import StackFile

struct PlanCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "plan",
    abstract: "Shows what a deployment would change, and changes nothing.",
    discussion: """
      Also names the tasks that no node can take and, for each zone, the services that its loss would stop. \
      Warns of nodes that lack a program that the stack needs, and of tasks that would see different files in a volume.

      Exit codes: 0 nothing would change, 2 something would, 1 an error or a deploy would be refused. A change that \
      only needs --prune exits with 2.

      Examples:
        tercet plan shop/stack.yml
        tercet plan shop/stack.yml --verbose --diff
        tercet plan -c base.yml -c prod.yml --env-file prod.env shop
      """)

  @OptionGroup var file: StackArgument
  @Flag(help: "Also show the keys of new services and databases that have their default value.")
  var verbose = false

  @Flag(help: "Show how each changed config differs. Configs often hold passwords, which this prints.")
  var diff = false

  @OptionGroup var images: ImageOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let contents = try file.read(withBuilds: images.build)
    try await client.requireLevel(for: contents.stack)
    let network = NetworkLookup(client)
    try await contents.checkNetworks(in: network)
    try await contents.checkTraefik(onNodesOf: client)
    let stack = try await contents.stack.fitted(to: network)
    async let warnings = stack.warnings(onNodesOf: client)
    let built = try await StackBuild(stack, from: contents, client).planned()
    let pinned = try await images.resolve(built, buildable: contents.buildableServices, client)
    let desired = pinned.stack
    let deployed = pinned.deployed
    let secrets = try await StackSecrets(of: desired, deployed: deployed, client)
    for obstacle in secrets.obstacles { StandardError.warn(.refusalAhead, obstacle) }
    for refusal in stack.removalRefusals(replacing: deployed, inactiveServices: contents.inactiveServices) {
      StandardError.warn(.refusalAhead, refusal)
    }
    for opening in desired.openings(replacing: deployed) {
      StandardError.warn(.refusalAhead, "\(opening); a deploy needs --prune for that")
    }
    StandardError.warn(await warnings)
    try await ChangeCheck.run(from: deployed, to: desired, directory: file.directory, client)
    var plan = Plan(
      from: deployed, to: secrets.resolved, inserted: contents.insertedValues)
    plan.changes += secrets.changes
    if diff { try await plan.addDiffs(from: deployed, to: desired, client) }
    var planned = secrets.planned
    planned.images = pinned.deployment.images
    let forecast = try await client.forecast(
      locatingVolumesOf: planned, checksRepositories: secrets.isPlannedInFull)
    let mounts = try await MountCheck(of: forecast, inStack: stack.name, client)
    for warning in mounts.warnings { StandardError.warn(.nodeNotReady, warning) }
    for refusal in mounts.refusals {
      StandardError.warn(.refusalAhead, "a deploy would be refused: \(refusal)")
    }
    plan.add(forecast)
    if secrets.obstacles.isEmpty {
      plan.addEffects(of: forecast)
    } else {
      // The forecast has seen services without their secrets, and placeholders for the passwords.
      plan.placement?.passwordWarnings = nil
      plan.placement?.updates = nil
      plan.placement?.runs = nil
      plan.placement?.downtime = nil
    }
    let terminal = Terminal.standardOutput
    terminal.write(cluster.json ? JSON.text(plan) + "\n" : plan.text(terminal, showsDefaults: verbose))
    guard forecast.refusal == nil, secrets.obstacles.isEmpty, mounts.refusals.isEmpty else {
      throw CommandFailure(.error, "a deploy of this file would be refused")
    }
    if !plan.isEmpty { throw CommandFailure(.changes, nil) }
  }
}
