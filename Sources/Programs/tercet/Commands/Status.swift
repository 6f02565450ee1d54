import APIClient
import APIDocuments
import ArgumentParser

struct Status: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Shows the status of the cluster or of one stack, problems first.",
    discussion: """
      Each cause is followed by its effects and the next step. The manual's troubleshooting.md explains the codes in \
      brackets. A stack's status also has the problems of the cluster and its nodes, but not those of other stacks.

      In an outage, the status begins with what is down for visitors, and gives one next step.

      A manager answers that has a quorum and hears all running managers. Failing that, or with --manager, the answer \
      may be marked as stale or incomplete. Without --check, the exit code is 0 even if there are problems.

      --check ignores problems of the severity `advice`, which include site_down, crash_loop and disk_filling. So it \
      does not show that a site answers.

      Examples:
        tercet status
        tercet status shop --check
        tercet status --manager b --json
      """)

  @Argument(help: "Only this stack.", completion: .names(.stack))
  var stack: String?

  @Flag(help: "Exit with code 6 if there is a problem whose severity is `critical` or `warning`.")
  var check = false

  @Flag(help: "Show every effect and next step in an outage too, and list what a recovery would lack.")
  var verbose = false

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    var status = try await client.status()
    if let stack {
      try status.require(.stack, named: stack)
      status = status.narrowed(toStack: stack)
    }
    let terminal = Terminal.standardOutput
    let text = StatusText(status: status, terminal: terminal, showsNodes: stack == nil, isVerbose: verbose)
    terminal.write(cluster.json ? JSON.text(status) + "\n" : text.text)
    if check, !status.problems.isEmpty { throw CommandFailure(.problems, nil) }
  }
}
