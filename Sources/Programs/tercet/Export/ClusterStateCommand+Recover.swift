import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

extension ClusterStateCommand {
  struct Recover: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "recover",
      abstract: "Imports an export, restores every database and volume, and then starts the stacks.",
      discussion: """
        For a new cluster, after the loss of all zones. It first shows the age of everything that it will restore, and \
        warns of stale backups. No service or job starts before all data is back. Once the stacks are deployed, the \
        cluster continues without the command. It can be repeated, and never restores anything twice.

        The S3 key comes from TERCET_REPOSITORY_ACCESS_KEY and TERCET_REPOSITORY_SECRET_KEY. It also replaces a key in \
        the export that no longer works. The passphrase comes from --passphrase-file, TERCET_REPOSITORY_PASSPHRASE or \
        the terminal.

        After a recovery with --from, the cluster writes to no repository and notifies nobody, and its \
        containers cannot connect to hosts outside the cluster, until `tercet cluster confirm`.

        Examples:
          tercet cluster recover --from s3://backups/cluster --endpoint s3.example.org --build stack.yml
          tercet cluster recover --from /mnt/backups/tercet --dry-run
          tercet cluster recover shop.export --authority old/authority
        """)

    @Argument(
      help: "The file that `tercet cluster export` wrote, or - for standard input.", completion: .file())
    var file: String?
    @Option(
      help: ArgumentHelp(
        "In place of a file, the lost cluster's own backup: a directory on the nodes, or s3://BUCKET/PREFIX.",
        valueName: "repository"))
    var from: String?
    @OptionGroup var bucket: BucketOptions
    @Flag(help: "Only list the exports in the repository.")
    var list = false
    @Option(
      name: .customLong("backup"),
      help: ArgumentHelp("Take this export instead of the newest.", valueName: "label"))
    var label: String?

    @OptionGroup var source: ImportOptions
    @OptionGroup var rebuild: RebuildOptions
    @Flag(
      help:
        "Only show what would be restored. The exit code is 1 if a backup cannot be found, or --build is refused."
    )
    var dryRun = false
    @Option(help: ArgumentHelp("How long to wait for each step; then the exit code is 4.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(86_400), description: "24h")

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      guard (file == nil) != (from == nil) else {
        throw ValidationError("Name either an export's file, or a repository with --from.")
      }
      if from == nil, list || label != nil || !bucket.isEmpty {
        throw ValidationError(
          "--list, --backup, --endpoint, --region, --path-style and --ca-file need --from.")
      }
      if from != nil, source.authority != nil || source.author != nil {
        throw ValidationError("--authority and --author are for a file; a repository needs its passphrase.")
      }
    }

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let reader = try await RepositoryReader(client)
      if let file {
        try await recover(try await source.open(file, client, cluster), continuing: nil, reader, client)
      } else if let from {
        var repository = try bucket.settings(
          of: from, isForDatabase: false, command: "cluster recover",
          environment: ProcessInfo.processInfo.environment)
        repository.passphrase = try source.passphrase.read(confirming: false)
        if list { return try show(try Self.value(of: await reader.exports(in: repository))) }
        let found = try Self.value(of: await reader.fetch(ExportQuery(repository: repository, label: label)))
        let export = OpenedExport(
          content: found.export, cluster: found.backup.cluster,
          createdMilliseconds: found.backup.startedMilliseconds,
          label: found.backup.label, isChosen: label != nil)
        let all = label == nil ? [] : try Self.value(of: await reader.exports(in: repository)).backups
        try await recover(
          export, continuing: found.continuation(in: repository, after: all.last), reader, client)
      }
    }

    /// - Parameter backup: the order that continues the backup from which the export came; nil for a file.
    private func recover(
      _ export: OpenedExport, continuing backup: ClusterBackupOrder?, _ reader: RepositoryReader,
      _ client: OperatorClient
    ) async throws {
      var recovery = ClusterRecovery(
        importer: try source.importer(of: export, client), reader: reader,
        watch: BatchWatch(client: client, isSilent: cluster.json, timeout: timeout), cluster: cluster)
      try await recovery.settleCredentials(environment: ProcessInfo.processInfo.environment)
      var images = try await RecoveryImages(of: recovery.importer.export, client)
      var preview = try await recovery.preview(of: export, now: Self.now)
      preview.add(missingImages: images.missing, deployedBuilds: images.deployedBuilds)
      recovery.importer.export.soleCopies?.noteNewestBackups(in: preview)
      // A first backup may have ended after the export.
      let refuted = preview.items.filter { $0.asOfMilliseconds != nil }.map {
        ClusterExport.omission(ofFirstBackup: $0.name)
      }
      recovery.importer.export.omissions?.removeAll(where: refuted.contains)
      var summary = ExportSummary(recovery.importer.export)
      summary.restores = preview.items
      summary.warnings = preview.warnings.isEmpty ? nil : preview.warnings
      if dryRun {
        cluster.show(summary, or: preview.text + summary.omissionLines)
      } else {
        StandardError.line(preview.text)
      }
      for warning in preview.warnings { StandardError.line("tercet: warning: \(warning)") }
      if dryRun {
        if !rebuild.files.isEmpty { _ = try await images.builds(rebuild) }
        guard !preview.unavailable.isEmpty else { return }
        throw CommandFailure(.error, "no backup was found for \(preview.unavailable.joined(separator: ", "))")
      }
      try await recovery.checkRestoredData(preview)

      try await images.build(rebuild, isSilent: cluster.json)
      recovery.importer.export.stacks = images.stacks
      if backup != nil { try await Rehearsal.begin(client, from: export.cluster) }
      let notice = try await Rehearsal.notice(client)
      if let notice { Interrupt.end(with: notice) }
      do {
        // The exports of a part would take the place of the whole cluster's.
        let (warnings, remaining) = try await recovery.run(
          continuing: source.stacks.isEmpty ? backup : nil, after: preview)
        if !warnings.isEmpty { summary.warnings = preview.warnings + warnings }
        summary.remaining = remaining
      } catch {
        // The site may serve all the same, without backups or alerts.
        guard let notice, let failure = CommandFailure(expected: error) else { throw error }
        throw CommandFailure(failure.code, (failure.message.map { $0 + "\n" } ?? "") + notice)
      }
      try await finish(summary, recovery, client)
    }

    private func finish(_ summary: ExportSummary, _ recovery: ClusterRecovery, _ client: OperatorClient)
      async throws
    {
      var summary = summary
      // The nodes have these images by now.
      let images = recovery.importer.export.localImages.map(ClusterExport.omission(ofImage:))
      let text = "recovered \(summary.text)" + summary.omissionLines(except: images)
      if let notice = try await Rehearsal.notice(client) {
        summary.rehearsal = true
        return cluster.show(summary, or: text + "\n" + notice)
      }
      let suspended = try await recovery.suspendedBackups()
      cluster.show(summary, or: text)
      for name in suspended {
        StandardError.line(
          "tercet: unless this is a rehearsal, resume the backups: `tercet backup create \(name)`")
      }
    }

    private func show(_ exports: BackupList) throws {
      if exports.backups.isEmpty, let reason = exports.warnings.first { throw CommandFailure(.error, reason) }
      cluster.show(exports, or: exports.hint ?? exports.exportLines.joined(separator: "\n"))
    }

    private static func value<Value>(of result: Result<Value, NodeFailure>) throws -> Value {
      try result.mapError { CommandFailure(.error, "nothing was changed: \($0)") }.get()
    }

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }
  }
}

extension FetchedExport {
  /// - Parameters:
  ///   - repository: as the operator has named it now.
  ///   - newest: its newest export, if that may be another.
  fileprivate func continuation(in repository: BackupSettings, after newest: BackupList.Backup?)
    -> ClusterBackupOrder
  {
    var settings = repository
    if let former = export.backup {
      settings.schedule = former.schedule
      settings.drill = former.drill
      settings.retention = former.retention
      settings.isRetentionInDays = former.isRetentionInDays
    }
    return ClusterBackupOrder(.enable, settings: settings, continues: (newest ?? backup).name)
  }
}
