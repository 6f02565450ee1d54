import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension ClusterStateCommand {
  struct Confirm: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "confirm",
      abstract: "Confirms that a recovered cluster replaces the old one, and waits for its first backups.",
      discussion: """
        After `tercet cluster recover --from`, the cluster is a rehearsal. This command starts its backups, alerts, \
        heartbeats, scheduled jobs and certificate orders, lets its containers reach the outside, and lets it take its \
        ingresses. It cannot be undone, so make \
        sure that the old cluster is off. It first names the repositories that it will write to with the old \
        cluster's keys.

        Examples:
          tercet cluster confirm --dry-run
          tercet cluster confirm
        """)

    @Flag(help: "Only name the repositories that the cluster would write to with the old cluster's keys.")
    var dryRun = false

    @OptionGroup var waiting: BackupCommand.Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let status = try await client.status(isCurrent: true)
      let isRehearsal = status.rehearsal == true
      if isRehearsal { try await ClusterBackupCommand.requireNoLaterExport(status, client) }
      let repositories = RecoveredRepositories(status)
      guard !dryRun else {
        return cluster.show(
          repositories, or: isRehearsal ? repositories.text : "no recovery awaits a confirmation")
      }
      if isRehearsal { StandardError.line(repositories.text) }
      cluster.say(isRehearsal ? "confirming the recovery" : "no recovery awaits a confirmation")
      try await Change(client: client, cluster: cluster, waiting: waiting.options, followUp: "tercet status")
        .make(.confirmRecovery, interrupted: "the recovery is confirmed, and its backups continue") {
          FirstBackupsGoal(index: $0.index, isAwaited: isRehearsal)
        }
    }
  }
}

/// Every database and volume with a repository has a backup of this cluster, and a stored export names those backups.
private struct FirstBackupsGoal: Goal {
  let index: UInt64
  let isAwaited: Bool

  /// A volume on no node has no data yet.
  private func backups(in report: ProgressReport) -> [(name: String, status: BackupStatus)] {
    let volumes = (report.volumes ?? []).filter { !$0.nodes.isEmpty && !$0.awaitsRestore }
    var all = report.databases.map { ($0.name, $0.backup) } + volumes.map { ($0.name, $0.backup) }
    all.append(("the cluster itself", report.clusterBackup))
    return isAwaited ? all.compactMap { name, status in status.map { (name, $0) } } : []
  }

  func progress(in report: ProgressReport) -> Progress {
    let lacking = backups(in: report).filter {
      $0.status.lastGoodBackup == nil || $0.status.pendingSinceMilliseconds != nil
    }
    for (name, status) in lacking {
      let failed = status.lastBackup.flatMap { $0.hasSucceeded ? nil : $0.message }
      guard let failure = failed ?? (status.running == nil ? status.overdue : nil) else {
        continue
      }
      return .failed("the recovery is confirmed, but \(name) has no backup: \(failure)")
    }
    return lacking.isEmpty ? .done : .moving
  }

  func warnings(in report: ProgressReport) -> [String] {
    guard isAwaited, report.clusterBackup == nil else { return [] }
    return ["the cluster's own backup is off; run `tercet cluster backup enable`"]
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    backups(in: report).map { name, status in
      let text = status.lastBackup?.message ?? status.running?.progress ?? "waiting for its first backup"
      return .init(name: name, text: text)
    }
  }
}
