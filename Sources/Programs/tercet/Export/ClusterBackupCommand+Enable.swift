import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

extension ClusterBackupCommand {
  struct Enable: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "enable",
      abstract: "Names the repository and its passphrase, and stores the first export.",
      discussion: """
        The passphrase opens every secret of the cluster, so it must differ from those of the stacks' backups. It comes \
        from --passphrase-file, from TERCET_REPOSITORY_PASSPHRASE, or from the terminal. A bucket's keys come from \
        TERCET_REPOSITORY_ACCESS_KEY and TERCET_REPOSITORY_SECRET_KEY. Keep all three outside the cluster.

        To change a setting or a key, repeat the whole command. The former settings stay in force unless an export is \
        stored with the new ones. A new passphrase needs a new repository, such as another prefix.

        Examples:
          tercet cluster backup enable s3://backups/shop --endpoint s3.example.org
          tercet cluster backup enable /mnt/backups --passphrase-file passphrase.txt --retention 90d
        """)

    @Argument(help: "s3://BUCKET/PREFIX, or a directory that all managers with containers mount.")
    var repository: String

    @OptionGroup var passphrase: PassphraseOption

    @Option(
      help: ArgumentHelp("When to store an export although nothing has changed, in UTC.", valueName: "cron"))
    var schedule = "0 2 * * *"

    @Option(help: ArgumentHelp("When to check the newest export, in UTC; or `never`.", valueName: "cron"))
    var drill = "0 4 * * 0"

    @Option(
      help: ArgumentHelp("The days, such as 30d, or the number of exports to keep.", valueName: "amount"))
    var retention = "14d"

    @Flag(help: ClusterBackupCommand.startOverHelp)
    var startOver = false

    @OptionGroup(title: "A bucket") var bucket: BucketOptions
    @OptionGroup var waiting: BackupCommand.Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var settings = try settings(environment: ProcessInfo.processInfo.environment)
      settings.passphrase = try passphrase.read(confirming: true)
      var order = ClusterBackupOrder(.enable, settings: settings)
      order.startOver = startOver
      let former = try await client.status(isCurrent: true).clusterBackup?.repository
      let report = try await Change(
        client: client, cluster: cluster, waiting: waiting.options, followUp: "tercet status"
      ).make(.clusterBackup(order), interrupted: "the cluster tries the repository; see `tercet status`") {
        BackupGoal(index: $0.index, database: ClusterBackup.name)
      }
      if former != settings.location { ClusterBackupCommand.warn(ofLeaving: former) }
      guard report != nil, !cluster.json else { return }
      let terminal = Terminal.standardOutput
      terminal.line("Keep the passphrase outside the cluster: nothing else opens the exports.")
      // The settings are in force, whether or not the advice arrives.
      for line in (try? await client.status(isCurrent: true))?.recoverability?.lines ?? [] {
        terminal.line(line)
      }
    }

    /// - Throws: `CommandFailure`.
    func settings(environment: [String: String]) throws -> BackupSettings {
      var settings = try bucket.settings(
        of: repository, isForDatabase: false, command: "cluster backup enable", environment: environment)
      guard settings.bucket != nil || bucket.isEmpty else {
        throw CommandFailure(
          .error,
          "nothing was changed: --endpoint, --region, --path-style and --ca-file are only for s3://BUCKET")
      }
      settings.schedule = try Self.schedule(schedule, of: "--schedule")
      settings.drill = drill == "never" ? nil : try Self.schedule(drill, of: "--drill")
      settings.isRetentionInDays = retention.hasSuffix("d")
      guard let count = Int(retention.dropLast(settings.isRetentionInDays ? 1 : 0)),
        (1...9_999).contains(count)
      else {
        throw CommandFailure(
          .error,
          "nothing was changed: --retention: write days such as 30d, or a number of exports, from 1 to 9999")
      }
      settings.retention = count
      return settings
    }

    private static func schedule(_ text: String, of option: String) throws -> Schedule {
      guard !text.contains("TZ=") else {
        throw CommandFailure(
          .error, "nothing was changed: \(option) takes no time zone; write the time in UTC")
      }
      do {
        return try Schedule(text)
      } catch {
        throw CommandFailure(.error, "nothing was changed: \(option): \(error)")
      }
    }
  }
}
