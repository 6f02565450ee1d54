import APIClient
import APIDocuments
import ArgumentParser
import Support

extension DatabaseCommand {
  struct Logs: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "logs",
      abstract: "Shows Postgres' log from a database's nodes.",
      discussion: """
        The lines of both servers are in the order of their time, also those of a server that is down. An admin sees \
        everything. The stack's deployers see the sessions of the database's owner and roles, and routine messages. \
        A viewer is refused, because the log quotes queries. Logs that cannot be reached are named, and the exit \
        code is 1; the other server's lines are shown.

        Examples:
          tercet db logs shop --since 10m
          tercet db logs shop --node b --follow
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Option(help: "Only the log of the server on this node.", completion: .names(.node))
    var node: String?

    @OptionGroup var options: LogOptions

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var nodes = try await client.status(isCurrent: true).database(named: database).serverNodes()
      if let node {
        guard nodes.contains(node) else {
          let choices = nodes.sorted().joined(separator: " or ")
          throw CommandFailure(.error, "database \(database) has no server on \(node); name \(choices)")
        }
        nodes = [node]
      }
      let gaps = LogGaps(of: "lines", reportsAtOnce: options.follow)
      let logs = nodes.map { entries(on: $0, client, noting: gaps) }
      if options.follow {
        await LogEntry.showAsTheyCome(logs)
      } else {
        try await LogEntry.showMerged(logs)
        gaps.report()
      }
      if !gaps.nodes.isEmpty { throw CommandFailure(.error, nil) }
    }

    private func entries(on node: String, _ client: OperatorClient, noting gaps: LogGaps) -> LogEntry.Batches
    {
      LogEntry.producing { [database, range = options.range, json = cluster.json] yield in
        var text = LogText()
        await gaps.read(at: node) {
          try client.logs(ofDatabase: database, range, at: client.manager(on: node))
        } take: { lines in
          try await yield(
            lines.map { line in
              LogEntry(
                line.wallClockMilliseconds,
                json ? LogText.json(line.json) : text.line(line.text, of: line, from: node))
            })
        }
      }
    }
  }
}
