import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// `tercet job`: cron jobs, and services in the modes `replicated-job` and `global-job`.
struct JobCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "job", abstract: "Lists, starts and inspects cron jobs and one-off jobs.",
    discussion: """
      `tercet deploy` creates jobs from services with swarm-cronjob's labels, or with the mode replicated-job or \
      global-job.
      """,
    subcommands: [List.self, Run.self, Stop.self, History.self, Logs.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the jobs with their next and last runs.",
      discussion: """
        Times are in this machine's time zone. With --json each job is one line.

        Examples:
          tercet job ls
          tercet job ls plone --json
        """)

    @Argument(help: "The stack's name; all stacks if left out.", completion: .names(.stack))
    var stack: String?

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let status = try await client.status()
      if let stack { try status.require(.stack, named: stack) }
      let jobs = (status.jobs ?? []).filter { job in stack.map { job.name.hasPrefix("\($0)/") } ?? true
      }
      AgeWarning.show(status.freshness)
      for line in cluster.json ? jobs.map({ JSON.text($0) }) : JobText.table(jobs).lines {
        Terminal.standardOutput.line(line)
      }
    }
  }

  struct Run: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "run",
      abstract: "Starts a run now, and waits for its result.",
      discussion: """
        Refused while another run of the job is waiting or running. Exit code 1 if the run does not succeed.

        Examples:
          tercet job run plone/pack --timeout 2h
          tercet job run plone/pack --detach
        """)

    @Argument(help: ArgumentHelp("The job.", valueName: "stack/service"), completion: .names(.service))
    var job: ServiceArgument

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    var submittedNames: [(kind: NameKind, name: String?)] { [(.service, job.onlyName)] }

    func run(with client: OperatorClient) async throws {
      let name = try await job.name(in: client)
      try await Change(
        client: client, cluster: cluster, waiting: waiting, stack: name.stack,
        followUp: "tercet job history \(name)"
      ).make(.runJob(name), interrupted: "the run continues; `tercet job stop \(name)` stops it") {
        JobRunGoal(index: $0.index, name: name.description)
      }
    }
  }

  struct Stop: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "stop",
      abstract: "Stops the runs of a job that are waiting or running.",
      discussion: """
        Their containers are removed, with their logs; on an unreachable node, when it returns. The schedule goes on.

        Example:
          tercet job stop plone/pack
        """)

    @Argument(help: ArgumentHelp("The job.", valueName: "stack/service"), completion: .names(.service))
    var job: ServiceArgument

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    var submittedNames: [(kind: NameKind, name: String?)] { [(.service, job.onlyName)] }

    func run(with client: OperatorClient) async throws {
      let name = try await job.name(in: client)
      let tasks = await SideEffects(client).before[name.description]?.tasks ?? []
      var change = Change(client: client, cluster: cluster, waiting: waiting, stack: name.stack)
      change.announcement = {
        $0.outcome == .unchanged ? "\(name) has no active run" : "\(name) is being stopped"
      }
      try await change.make(.stopJob(name), interrupted: "\(name) is being stopped") {
        StoppedGoal(index: $0.index, scope: StackScope(name.description), tasks: tasks)
      }
    }
  }

  struct History: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "history",
      abstract: "Lists a job's runs, and the due times that were skipped or missed.",
      discussion: """
        The last \(JobState.runsKept) records are kept, and shown oldest first. With --json each is one line.

        Example:
          tercet job history plone/pack
        """)

    @Argument(help: ArgumentHelp("The job.", valueName: "stack/service"), completion: .names(.service))
    var job: ServiceArgument

    @OptionGroup var cluster: ClusterOptions

    var submittedNames: [(kind: NameKind, name: String?)] { [(.service, job.onlyName)] }

    func run(with client: OperatorClient) async throws {
      let runs = try await client.runs(of: job.name(in: client))
      for line in cluster.json ? runs.map({ JSON.text($0) }) : JobText.table(runs).lines {
        Terminal.standardOutput.line(line)
      }
    }
  }
}

extension OperatorClient {
  /// A job's history, after a warning if it may be stale.
  func runs(of job: ServiceName) async throws -> [JobRunStatus] {
    let history = try await history(ofJob: job)
    AgeWarning.show(history.freshness)
    return history.runs
  }
}
