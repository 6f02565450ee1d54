import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Quantities

extension DatabaseCommand {
  struct Copy: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "copy",
      abstract: "Replaces a database's data with a copy of another's, as for staging.",
      discussion: """
        The source is only read. The copy is prepared beside the target, which stays as it is if that fails. Then the \
        target's stack is stopped, its data is replaced, its caches are flushed and its services start again. The \
        target keeps its owner, password, service name and backups.

        Each of the target's shared volumes gets the files of the source's volume with the same key. SQL cannot \
        anonymise files, so with --sql they are copied only with --files. Otherwise the target's files are discarded too.

        With --repository the source is another cluster's. Its secrets are read from the variables \
        TERCET_REPOSITORY_ACCESS_KEY, TERCET_REPOSITORY_SECRET_KEY and TERCET_REPOSITORY_PASSPHRASE.

        Examples:
          tercet db copy plone plone-staging
          tercet db copy plone plone-staging --to "2026-01-05 14:30:00" --sql anonymise.sql
          tercet db copy plone plone --repository /mnt/production-backups --confirm plone
        """)

    @Argument(help: "The database to read.", completion: .names(.database))
    var source: String

    @Argument(help: "The database whose data is replaced.", completion: .names(.database))
    var target: String

    @Option(
      help: ArgumentHelp(
        "Copy the state at this time, such as 10m (ago) or '2026-01-05 14:30' (local time). `backup` is the "
          + "end of the newest backup.", valueName: "time"))
    var to: RestoreTime?

    @Option(
      help: ArgumentHelp(
        "SQL that the target's owner runs on the copy before any service sees it.", valueName: "file"))
    var sql: String?

    @Flag(help: "With --sql, also copy the files of shared volumes.")
    var files = false

    @Option(help: ArgumentHelp("The source's history to read, if there are several.", valueName: "stanza"))
    var history: String?

    @Option(
      help: ArgumentHelp(
        "The target's name again, instead of typing it; required without a terminal.", valueName: "name"))
    var confirm: String?

    @OptionGroup(title: "Another cluster's repository") var foreign: RepositoryOptions
    @OptionGroup var waiting: BackupCommand.Wait
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if source == target, foreign.repository == nil {
        throw ValidationError("the source is the target; for an earlier state, use `tercet backup restore`")
      }
      if files, sql == nil {
        throw ValidationError("--files needs --sql; without --sql, the files are always copied")
      }
      try to?.time?.check()
    }

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: target, action: .copy)
      order.source = source
      order.history = history
      order.sql = try sql.map(Self.script)
      if files { order.files = true }
      order.toBackup = to == .endOfBackup
      order.toMilliseconds = to?.time?.milliseconds
      order.repository = try foreign.settings(environment: ProcessInfo.processInfo.environment)
      let status = try await client.status(isCurrent: true)
      let stack = try status.database(named: target).stack
      if order.repository == nil { _ = try status.database(named: source) }
      if sql != nil, !files { try await checkNoFilesReturn(to: status.sharedVolumes(in: target), client) }
      let outcome = sql == nil || files ? "are replaced too" : "are discarded; --files copies the source's"
      try Question.confirm(
        "This replaces the data of database \(target) with a copy of \(source), and restarts stack \(stack)."
          + status.noticeOfFiles(in: target, that: outcome),
        byTyping: target, given: confirm)
      var change = Change(database: target, client: client, cluster: cluster, waiting: waiting.options)
      change.sideEffects = await SideEffects(stacks: [stack], databases: [target], client)
      let report = try await change.make(
        .backup(order),
        interrupted:
          "it continues; see `tercet status`, or have an admin run `tercet backup cancel \(target)`"
      ) { CopyGoal(index: $0.index, database: target) }
      guard report != nil, !cluster.json else { return }
      Terminal.standardOutput.line(
        "The old data is kept in .removed-\(target)-TIME in each node's postgres data directory. If an earlier copy "
          + "made it, the next one deletes it. `tercet db prune \(target)` deletes it now.")
      for job in status.jobs ?? [] where job.kind == .update && job.name.hasPrefix(stack + "/") {
        Terminal.standardOutput.line("If the source runs an older version, run `tercet job run \(job.name)`.")
      }
    }

    /// A shared volume whose files are discarded is filled again from its kept local copy.
    private func checkNoFilesReturn(to shared: [SharedVolumeStatus], _ client: OperatorClient) async throws {
      guard !shared.isEmpty else { return }
      let kept = try await client.volumes().volumes.first { volume in
        volume.isInDatabase && volume.usedOn != nil && shared.contains { $0.source == volume.source }
      }
      guard let kept else { return }
      throw CommandFailure(
        .error,
        "nothing was changed: volume \(kept.name) would get the files from before it was shared; delete them with "
          + "`tercet volume remove \(kept.source) --local-copy`, or copy the source's files with --files")
    }

    /// An empty file is refused: it would leave the data as it is, unnoticed.
    private static func script(at path: String) throws -> String {
      guard let text = try? String(contentsOfFile: path, encoding: .utf8), !text.allSatisfy(\.isWhitespace)
      else {
        throw CommandFailure(.error, "nothing was changed: \(path) cannot be read, is empty, or is not UTF-8")
      }
      guard text.utf8.count <= CopySource.maximumScriptBytes else {
        throw CommandFailure(
          .error,
          "nothing was changed: \(path) is larger than \(SizeText(bytes: CopySource.maximumScriptBytes))")
      }
      return text
    }
  }
}

/// The keys of `backup:` that say where a repository is.
struct RepositoryOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("A directory on the target's node, or s3://BUCKET/PREFIX.", valueName: "location"))
  var repository: String?

  @OptionGroup var bucket: BucketOptions

  func validate() throws {
    if repository == nil, !bucket.isEmpty {
      throw ValidationError("--endpoint, --region, --path-style and --ca-file need --repository")
    }
  }

  /// - Throws: `CommandFailure`.
  func settings(environment: [String: String]) throws -> BackupSettings? {
    try repository.map {
      try bucket.settings(of: $0, isForDatabase: true, command: "db copy", environment: environment)
    }
  }
}
