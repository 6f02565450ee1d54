import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// `tercet cluster backup`: the cluster's backup of itself.
struct ClusterBackupCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Lets the cluster store its stacks, secrets and settings in a repository after each change.",
    discussion: """
      `tercet cluster recover --from` then needs only that repository and its passphrase. `tercet status` says whether \
      everything could be recovered. Databases and volumes have backups of their own: see `tercet backup`.

      Example:
        tercet cluster backup enable s3://backups/shop --endpoint s3.example.org
      """,
    subcommands: [Enable.self, List.self, Create.self, Verify.self, Disable.self])

  static var startOverHelp: ArgumentHelp {
    "Go on although the repository has another cluster's exports, which are kept, or has lost this one's."
  }

  /// - Throws: `CommandFailure` if the old cluster has stored an export since this one was recovered.
  static func requireNoLaterExport(_ status: ClusterStatus, _ client: OperatorClient) async throws {
    // An unreadable repository must not hold a recovery back. The first export makes the same check.
    guard let known = status.clusterBackup?.restoredFrom,
      let newest = try? await client.backupsOfCluster().backups.last, newest.name != known
    else { return }
    throw CommandFailure(
      .error,
      "nothing was changed: the old cluster has stored export \(newest.label) since this recovery, and may still run. "
        + "Turn it off and recover again; or run `tercet cluster backup disable` to confirm the older state")
  }

  /// - Parameter repository: nil if the cluster has not left one.
  static func warn(ofLeaving repository: String?) {
    guard let repository else { return }
    StandardError.line(
      "tercet: warning: the exports in \(repository) get no later changes; correct your instructions for a recovery"
    )
  }

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls",
      abstract: "Lists the exports in the repository.",
      discussion: """
        A recovery takes the last one. Times are in this machine's time zone. With --json each export is one line.

        Example:
          tercet cluster backup ls
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws { try await Self.show(client, cluster) }

    static func show(_ client: OperatorClient, _ cluster: ClusterOptions) async throws {
      _ = try await BackupCommand.status(of: ClusterBackup.name, client)
      let list = try await client.backupsOfCluster()
      guard list.warnings.isEmpty else { throw CommandFailure(.error, list.warnings.joined(separator: "; ")) }
      for line in cluster.json ? list.backups.map({ JSON.text($0) }) : list.exportLines {
        Terminal.standardOutput.line(line)
      }
    }
  }

  struct Create: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "create",
      abstract: "Stores an export now.",
      discussion: """
        Example:
          tercet cluster backup create
        """)

    @Flag(help: ClusterBackupCommand.startOverHelp)
    var startOver = false

    @OptionGroup var waiting: BackupCommand.Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: ClusterBackup.name, action: .create)
      order.startOver = startOver
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Verify: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "verify",
      abstract: "Runs a drill: reads an export as a recovery would, and checks it.",
      discussion: """
        Example:
          tercet cluster backup verify
        """)

    @Option(help: ArgumentHelp("The export to check; the newest if left out.", valueName: "label"))
    var backup: String?

    @OptionGroup var waiting: BackupCommand.Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: ClusterBackup.name, action: .verify)
      order.label = backup
      // A drill of a mistyped label would fail, and be a problem until the next drill.
      if let backup, try await !client.backupsOfCluster().backups.contains(where: { $0.label == backup }) {
        throw CommandFailure(.error, "there is no export \(backup); see `tercet cluster backup ls`")
      }
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Disable: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "disable",
      abstract: "Stops storing exports, and forgets the passphrase and the keys.",
      discussion: """
        The stored exports stay in the repository.

        Example:
          tercet cluster backup disable
        """)

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let former = try await client.status(isCurrent: true).clusterBackup?.repository
      try await Change(client: client, cluster: cluster, waiting: waiting, followUp: "tercet status")
        .make(.clusterBackup(ClusterBackupOrder(.disable)), interrupted: "it is disabled") {
          AppliedGoal(index: $0.index)
        }
      ClusterBackupCommand.warn(ofLeaving: former)
    }
  }
}
