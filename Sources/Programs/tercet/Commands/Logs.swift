import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Logs: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Shows the output of a service's containers on all nodes.",
    discussion: """
      Lines are in the order of their time. They include those of each slot's last five ended tasks, with the \
      reason for each failure. Nodes that cannot be reached are named, and the exit code is 1; the others' lines \
      are shown. For the history of changes, see `tercet log`.

      Examples:
        tercet logs shop/web --tail 100
        tercet logs shop/web --follow --since 10m
      """)

  @Argument(
    help: ArgumentHelp("The service. `tercet log` shows the cluster's changes.", valueName: "stack/service"))
  var service: ServiceArgument

  @Flag(name: .shortAndLong, help: "Keep showing new output.")
  var follow = false

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Only the last n lines of each container; 1000 by default, unless --since is given.", valueName: "n"))
  var tail: Int?

  @Option(help: ArgumentHelp("Only lines newer than this, such as 90s, 10m or 2h.", valueName: "time"))
  var since: PastTime?

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if let tail, tail < 0 { throw ValidationError("--tail must be a whole number of 0 or more, not \(tail)") }
  }

  func run(with client: OperatorClient) async throws {
    let name = try await service.name(in: client)
    let known = try await client.services(ofStack: name.stack).services
    guard known.contains(where: { $0.name == name.description }) else {
      throw CommandFailure(.error, "there is no service \(name)")
    }
    try await LogPrinter(
      client: client, service: name, tail: tail, since: since, follow: follow, json: cluster.json,
      showsEndings: !cluster.json
    ).run()
  }
}
