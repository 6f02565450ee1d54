import ArgumentParser
import Cluster
import Foundation
import StandardStreams

/// tercet: the operators' command. It says what someone wants, follows what becomes of it, and shows what is.
struct Tercet: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tercet",
    abstract: "Runs a Tercet cluster: deploys stacks, moves databases, purges caches, shows what is.",
    discussion: """
      Commands speak with any manager that can be reached, by the operator directory that `init`, `join` or `bootstrap` made: \
      --home, or TERCET_HOME, or ~/.tercet.

      Exit codes: 0 done; 1 error or refused; 2 (plan) there are changes; 3 rolled back; 4 not finished in time \
      or paused; 5 no quorum; 64 usage; 130 interrupted, or 141 nobody reads the output, while the cluster continues.
      """,
    version: Release.version,
    groupedSubcommands: [
      CommandGroup(name: "Setup", subcommands: [Init.self, Join.self, Bootstrap.self, Doctor.self]),
      CommandGroup(name: "Monitoring", subcommands: [Status.self, Ps.self, LogCommand.self, Logs.self, Top.self, Uptime.self, DashboardCommand.self]),
      CommandGroup(name: "Stack", subcommands: [PlanCommand.self, Deploy.self, Remove.self, ImageCommand.self, SecretCommand.self, ConfigCommand.self]),
      CommandGroup(name: "Service", subcommands: [Scale.self, Restart.self, Rollback.self, Exec.self, JobCommand.self, ReleaseCommand.self]),
      CommandGroup(name: "Database", subcommands: [DatabaseCommand.self, Promote.self, BackupCommand.self]),
      CommandGroup(name: "Cache", subcommands: [PurgeCommand.self, CacheCommand.self]),
      CommandGroup(name: "Node", subcommands: [NodeCommand.self, Drain.self, Activate.self, Maintain.self, Forget.self]),
      CommandGroup(name: "Cluster", subcommands: [ManagerCommand.self, NetworkCommand.self, ClusterStateCommand.self]),
      CommandGroup(name: "Access", subcommands: [OperatorCommand.self, TokenCommand.self, AuthorityCommand.self]),
    ])

  @concurrent
  static func start() async {
    do {
      var command = try parseAsRoot()
      if var asynchronous = command as? any AsyncParsableCommand {
        try await asynchronous.run()
      } else {
        try command.run()
      }
    } catch let failure as CommandFailure {
      if let message = failure.message { StandardError.line("tercet: \(message)") }
      Foundation.exit(failure.code.rawValue)
    } catch {
      end(with: error)
    }
  }

  static let output = ProgramOutput(program: "tercet")

  /// Help and version are what was asked for; all else is a complaint.
  private static func end(with error: any Error) -> Never {
    let (text, code) = (fullMessage(for: error), exitCode(for: error))
    if !text.isEmpty { code.isSuccess ? output.line(text) : output.diagnostic(text) }
    Foundation.exit(code.rawValue)
  }
}
