import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension JobCommand {
  struct Logs: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "logs",
      abstract: "Shows the output of a job's latest run, or of an earlier one.",
      discussion: """
        The output of the last \(Workloads.runsWithLogs) runs is kept, and that of the last failed one. Exit code 1 if \
        a node of the run cannot be reached.

        Examples:
          tercet job logs plone/pack
          tercet job logs plone/pack --run 41 --tail 20
          tercet job logs plone/pack --follow
        """)

    @Argument(help: ArgumentHelp("The job.", valueName: "stack/service"), completion: .names(.service))
    var job: ServiceArgument

    @Option(
      name: .customLong("run"), help: ArgumentHelp("The run, from `tercet job history`.", valueName: "n"))
    var number: Int?

    @Flag(name: .shortAndLong, help: "Keep showing new output, also of later runs, until interrupted.")
    var follow = false

    @Option(parsing: .unconditional, help: ArgumentHelp("The last lines of each container.", valueName: "n"))
    var tail = 1_000

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if tail < 0 { throw ValidationError("--tail must be a whole number of 0 or more, not \(tail)") }
    }

    var submittedNames: [(kind: NameKind, name: String?)] { [(.service, job.onlyName)] }

    func run(with client: OperatorClient) async throws {
      let name = try await job.name(in: client)
      let runs = try await client.runs(of: name)
      let tasks = try tasks(of: name, among: runs)
      let own = Set(tasks.map(\.id))
      let others = Set(runs.flatMap(\.tasks).map(\.id)).subtracting(own)
      var printer = LogPrinter(
        client: client, scope: .service(name), range: LogRange(tail: tail, follows: follow),
        json: cluster.json)
      if follow {
        printer.shows = { !others.contains($0.description) }
      } else {
        printer.shows = { own.contains($0.description) }
        printer.nodes = tasks.map(\.node)
      }
      try await printer.run()
    }

    private func tasks(of name: ServiceName, among runs: [JobRunStatus]) throws -> [JobRunStatus.Task] {
      let history = "see `tercet job history \(name)`"
      // A task that was stopped, as at its time limit, has no container. Its node archives the last few of a slot.
      let recent = runs.flatMap(\.tasks).suffix(Workloads.runsWithLogs).map(\.id)
      func hasOutput(_ task: JobRunStatus.Task) -> Bool {
        task.hasLogs || task.state == .stopped && recent.contains(task.id)
      }
      guard let number else {
        if let run = runs.last(where: { $0.tasks.contains(where: hasOutput) }) {
          if !cluster.json { StandardError.line("tercet: \(run.summary)") }
          return run.tasks
        }
        if follow { return [] }
        throw CommandFailure(.error, "no run of \(name) has output to show; \(history)")
      }
      guard let run = runs.first(where: { $0.run == number }) else {
        throw CommandFailure(.error, "\(name) has no run \(number); \(history)")
      }
      guard run.tasks.contains(where: hasOutput) else {
        let why = run.tasks.isEmpty ? "it has not started" : "its containers were removed"
        throw CommandFailure(.error, "run \(number) of \(name) has no output to show: \(why)")
      }
      return run.tasks
    }
  }
}
