import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Logs: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Shows the output of a service's containers, and its failed requests.",
    discussion: """
      Lines are in the order of their time. They include those of each slot's last five ended tasks, or with --since \
      of all that the nodes have kept, and the reason for each failure. Failed HTTP requests appear between them, on \
      standard error and not with --json. Nodes that cannot be reached are named, and the exit code is 1; the \
      others' lines are shown. For the history of changes, see `tercet log`.

      Examples:
        tercet logs shop/web --tail 100
        tercet logs shop/web --follow --since 10m
        tercet logs shop/web --since "2026-01-05 14:00" --until "2026-01-05 14:30"
        tercet logs shop/web --failed-requests --since 1d --json
        tercet logs shop/web --slow-requests --since 1h
      """)

  @Argument(
    help: ArgumentHelp("The service. `tercet log` shows the cluster's changes.", valueName: "stack/service"),
    completion: .names(.service))
  var service: ServiceArgument

  @Flag(name: .shortAndLong, help: "Keep showing new output.")
  var follow = false

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Only the last n lines of each container; 1000 by default, unless --since is given.", valueName: "n"))
  var tail: Int?

  @Option(
    help: ArgumentHelp("Only lines newer than this, such as 10m or '2026-01-05 14:00'.", valueName: "time"))
  var since: PastTime?

  @Option(help: ArgumentHelp("With --since, only lines up to this time.", valueName: "time"))
  var until: PastTime?

  @Flag(help: "Show only the failed requests, on standard output. --tail counts those of each node.")
  var failedRequests = false

  @Flag(help: "Like --failed-requests, but for the requests whose response began after a second or more.")
  var slowRequests = false

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if let tail, tail < 0 { throw ValidationError("--tail must be a whole number of 0 or more, not \(tail)") }
    if failedRequests, slowRequests {
      throw ValidationError("--failed-requests cannot be combined with --slow-requests")
    }
    try since?.check()
    guard let until else { return }
    guard !follow, tail == nil else {
      throw ValidationError("--until cannot be combined with --follow or --tail")
    }
    guard let since, since.milliseconds < until.milliseconds else {
      throw ValidationError("--until needs an earlier --since, as in --since 2h --until 1h")
    }
  }

  func run(with client: OperatorClient) async throws {
    if until != nil { try await client.requireMinimumLevel() }
    let name = try await service.name(in: client)
    let known = try await client.services(ofStack: name.stack).services
    if !known.contains(where: { $0.name == name.description }) {
      // A deploy may have renamed or removed it.
      let ended = await EndedTasks(ofStack: name.stack, sinceMilliseconds: 0, at: client.nodes, client)
      if !ended.tasks.contains(where: { $0.service == name.description }) {
        try await client.status().require(.service, named: name.description)
      } else if since == nil {
        throw CommandFailure(
          .error, "there is no service \(name); add --since for the logs from before its removal")
      }
    }
    let query = FailedRequestPage.Query(
      kind: slowRequests ? .slow : .failed, tail: tail ?? (since == nil ? LogPrinter.usualTail : nil),
      sinceMilliseconds: since?.milliseconds)
    let requests = FailedRequests(client: client, service: name, query: query, until: until)
    if failedRequests || slowRequests { return try await show(requests) }
    try await LogPrinter(
      client: client, service: name, tail: tail, since: since, until: until, follow: follow,
      json: cluster.json,
      showsEndings: !cluster.json, failedRequests: cluster.json ? nil : requests
    ).run()
  }

  private func show(_ reader: FailedRequests) async throws {
    if follow {
      await reader.follow { [cluster] in cluster.show($0, or: $0.text) }
      throw CommandFailure(.error, nil)
    }
    let (requests, errors) = await reader.all()
    for request in requests { cluster.show(request, or: request.text) }
    for (node, error) in errors.sorted(by: <) { reader.report(error, at: node) }
    if !errors.isEmpty { throw CommandFailure(.error, nil) }
  }
}
