import ArgumentParser
import Cluster
import Foundation
import StandardStreams

/// The operators' command-line tool. It submits changes, follows their progress and shows the cluster's
/// state.
struct Tercet: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tercet",
    abstract: "Operates a Tercet cluster: its stacks, databases, caches and nodes.",
    discussion: """
      Commands contact any reachable manager, using the operator's directory from `machine add`, `login`, \
      `init`, `join` or `bootstrap`: --home, otherwise TERCET_HOME, otherwise ~/.tercet.

      \(TimeArgument.help)

      Exit codes: 0 done; 1 error or refused; 2 `plan` found changes; 3 rolled back; 4 timed out or paused; \
      5 no quorum; 64 wrong usage; 130 interrupted; 141 output closed. After 130 and 141 the cluster \
      continues.
      """,
    version: Release.version,
    groupedSubcommands: [
      CommandGroup(
        name: "Setup", subcommands: [MachineCommand.self, Init.self, Join.self, Bootstrap.self, Doctor.self]),
      CommandGroup(
        name: "Monitoring",
        subcommands: [
          Status.self, ListStacks.self, Ps.self, LogCommand.self, Logs.self, Top.self, Uptime.self,
          AlertCommand.self,
          DashboardCommand.self,
        ]),
      CommandGroup(
        name: "Stack",
        subcommands: [
          PlanCommand.self, Deploy.self, Inspect.self, Remove.self, ImageCommand.self, SecretCommand.self,
          ConfigCommand.self, StackCertificateCommand.self,
        ]),
      CommandGroup(
        name: "Service",
        subcommands: [
          Scale.self, Restart.self, Rollback.self, Exec.self, RunCommand.self, JobCommand.self,
          MoveCommand.self, ReleaseCommand.self, VolumeCommand.self,
        ]),
      CommandGroup(name: "Database", subcommands: [DatabaseCommand.self, BackupCommand.self]),
      CommandGroup(name: "Cache", subcommands: [PurgeCommand.self, CacheCommand.self]),
      CommandGroup(name: "Node", subcommands: [NodeCommand.self, Maintain.self]),
      CommandGroup(
        name: "Cluster",
        subcommands: [
          OperationCommand.self, ManagerCommand.self, NetworkCommand.self, IngressCommand.self,
          ClusterStateCommand.self,
        ]),
      CommandGroup(
        name: "Access",
        subcommands: [Login.self, OperatorCommand.self, TokenCommand.self, AuthorityCommand.self]),
    ])

  @concurrent
  static func start() async {
    do {
      let arguments = resolvingSynonyms(
        in: PurgeCommand.packingLists(in: Array(CommandLine.arguments.dropFirst())))
      if let unknown = UnknownCommand(in: arguments) { throw CommandFailure(.usage, unknown.message) }
      let status = await NameCompletion.status(for: arguments)
      var command = try NameCompletion.$status.withValue(status) { try parseAsRoot(arguments) }
      if var asynchronous = command as? any AsyncParsableCommand {
        try await asynchronous.run()
      } else {
        try command.run()
      }
    } catch {
      guard let failure = CommandFailure(expected: error) else { end(with: error) }
      if let message = failure.message { StandardError.line("tercet: \(message)") }
      Foundation.exit(failure.code.rawValue)
    }
  }

  static let output = ProgramOutput(program: "tercet")

  /// Help and version go to standard output, and errors to standard error.
  private static func end(with error: any Error) -> Never {
    let text = fullMessage(for: error)
    let code = exitCode(for: error)
    if !text.isEmpty { code.isSuccess ? output.line(text) : output.diagnostic(text) }
    // ArgumentParser lets a value's type give no reason for a refusal.
    if code == .validationFailure, text.contains("<time>'") { output.diagnostic(TimeArgument.help) }
    Foundation.exit(code.rawValue)
  }
}
