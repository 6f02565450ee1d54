import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Logs: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "logs",
    abstract: "Shows the output of a stack's or a service's containers, and the failed requests.",
    discussion: """
      Lines are in the order of their time. They include those of each slot's last five ended tasks, or with --since \
      of all that the nodes have kept, and the reason for each failure. Failed HTTP requests appear between them, on \
      standard error and not with --json. Logs that cannot be reached are named, and the exit code is 1; the \
      others' lines are shown. For Postgres' log, see `tercet db logs`. For the history of changes, see `tercet log`.

      Examples:
        tercet logs shop --since 10m
        tercet logs shop/web --tail 100
        tercet logs shop/web --follow --since 10m
        tercet logs shop/web --since "2026-01-05 14:00" --until "2026-01-05 14:30"
        tercet logs shop/web --failed-requests --since 1d --json
        tercet logs shop/web --slow-requests --since 1h
      """)

  @Argument(
    help: ArgumentHelp(
      "A stack or a service. `tercet log` shows the cluster's changes.", valueName: "stack[/service]"),
    completion: .names(.stack, .service))
  var name: String

  @OptionGroup var options: LogOptions

  @Flag(help: "Show only the failed requests, on standard output. --tail counts those of each node.")
  var failedRequests = false

  @Flag(help: "Like --failed-requests, but for the requests whose response began after a second or more.")
  var slowRequests = false

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if failedRequests, slowRequests {
      throw ValidationError("--failed-requests cannot be combined with --slow-requests")
    }
    guard isValidName(name) || ServiceArgument(argument: name) != nil else {
      throw ValidationError("'\(name)' is neither STACK nor STACK/SERVICE")
    }
  }

  func run(with client: OperatorClient) async throws {
    if options.until != nil { try await client.requireMinimumLevel() }
    let (scope, services) = try await scope(in: client)
    let requests = FailedRequests(
      client: client, services: services, kind: slowRequests ? .slow : .failed, range: options.range,
      namesServices: scope == .stack(scope.stack))
    if failedRequests || slowRequests { return try await show(requests) }
    try await LogPrinter(
      client: client, scope: scope, range: options.range, json: cluster.json, showsEndings: !cluster.json,
      failedRequests: cluster.json ? nil : requests
    ).run()
  }

  /// Docker's `STACK_SERVICE` wins over a stack of that name.
  private func scope(in client: OperatorClient) async throws -> (LogScope, services: [ServiceName]) {
    if let argument = ServiceArgument(argument: name), name.contains("/") {
      return try await scope(of: argument, in: client)
    }
    let status = try await client.status()
    let known = NameKind.service.names(in: status)
    if let argument = ServiceArgument(argument: name),
      argument.isAmong(known) || !status.stacks.contains(name)
    {
      return try await scope(of: argument, in: client)
    }
    let stack = try StackScope(name, in: status).stack
    return (.stack(stack), known.compactMap { ServiceName($0) }.filter { $0.stack == stack })
  }

  private func scope(of argument: ServiceArgument, in client: OperatorClient) async throws
    -> (LogScope, services: [ServiceName])
  {
    let name = try await argument.name(in: client)
    let known = try await client.services(ofStack: name.stack).services
    if !known.contains(where: { $0.name == name.description }) {
      // A deploy may have renamed or removed it.
      let ended = await EndedTasks(ofStack: name.stack, sinceMilliseconds: 0, at: client.nodes, client)
      if !ended.tasks.contains(where: { $0.service == name.description }) {
        try await client.status().require(.service, named: name.description)
      } else if options.since == nil {
        throw CommandFailure(
          .error, "there is no service \(name); add --since for the logs from before its removal")
      }
    }
    return (.service(name), [name])
  }

  private func show(_ reader: FailedRequests) async throws {
    if options.follow {
      await reader.follow { [cluster] in cluster.show($0, or: $0.text) }
      throw CommandFailure(.error, nil)
    }
    let gaps = LogGaps(of: reader.subject)
    let entries = reader.entries(noting: gaps) { [json = cluster.json] in
      LogEntry($0.wallClockMilliseconds, json ? LogText.json(JSON.text($0).utf8) : $0.text)
    }
    try await LogEntry.showMerged(entries)
    gaps.report()
    if !gaps.nodes.isEmpty { throw CommandFailure(.error, nil) }
  }
}
