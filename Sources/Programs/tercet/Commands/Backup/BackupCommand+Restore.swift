import APIClient
import APIDocuments
import ArgumentParser
import Foundation

extension BackupCommand {
  struct Restore: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "restore",
      abstract: "Restores a database or a volume from its backups, beside it or in place.",
      discussion: """
        The data is restored beside the live database, which stays as it is if that fails. By default it becomes the \
        new database NAME-restored, with the same owner and password. With --in-place the stack's services are stopped, \
        the old data is moved away, the caches are flushed and the services start again. The command waits until they \
        serve, and prints the time of the restored data.

        A volume is restored into a directory beside it. In place, the `database` of its `x-backup` is restored too, \
        to the restore point of the volume's backup; if either fails, neither is replaced. With another --node, its \
        services move there, and their other volumes are restored too.

        Examples:
          tercet backup restore plone
          tercet backup restore plone --to "2026-01-05 14:30:00" --into plone-monday
          tercet backup restore plone --to 2026-01-05T13:30:00Z --in-place
          tercet backup restore plone/uploads --in-place
        """)

    @Argument(help: BackupCommand.subjectHelp, completion: .names(.database))
    var database: String

    @Option(
      help: ArgumentHelp(
        "Replay the commits up to this time, such as 10m (ago) or '2026-01-05 14:30' (local time). "
          + "`backup` stops at the end of the backup. By default all archived commits are replayed. "
          + "A volume gets its last backup before this time.",
        valueName: "time"))
    var to: RestoreTime?

    @Option(
      help: ArgumentHelp("The backup to begin with; the newest that fits if left out.", valueName: "label"))
    var backup: String?

    @Option(
      help: ArgumentHelp(
        "The history to read, as `tercet backup ls` names it; its own if left out.",
        valueName: "stanza"))
    var history: String?

    @Option(help: ArgumentHelp("The new database's name.", valueName: "name"))
    var into: String?

    @Option(help: "The new database's port; the next free one if left out.")
    var port: Int?

    @Flag(help: "Replace its own data. Asks for its name to be typed.")
    var inPlace = false

    @Option(
      help: ArgumentHelp(
        "Its name again, instead of typing it; required without a terminal.", valueName: "name"))
    var confirm: String?

    @Option(
      help: ArgumentHelp(
        "The node that restores, if the primary's is lost. Before --in-place, make sure that machine is off.",
        valueName: "node"), completion: .names(.node))
    var node: String?

    @Flag(help: "Leave the volume's `database` as it is.")
    var volumeOnly = false

    @Flag(help: BackupCommand.salvageHelp)
    var salvage = false

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if inPlace, into != nil || port != nil {
        throw ValidationError("--in-place cannot be combined with --into or --port")
      }
      if database.namesVolume, into != nil || port != nil {
        throw ValidationError("--into and --port are only for databases")
      }
      if volumeOnly, !inPlace || !database.namesVolume {
        throw ValidationError("--volume-only is only for a volume with --in-place")
      }
      if salvage, !database.namesVolume { throw ValidationError("--salvage is only for a volume") }
      if !inPlace, confirm != nil { throw ValidationError("--confirm is only for --in-place") }
      try to?.time?.check()
    }

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: inPlace ? .restoreInPlace : .restore)
      order.label = backup
      order.node = node
      order.into = into
      order.port = port
      order.history = history
      order.toBackup = to == .endOfBackup
      order.toMilliseconds = to?.time?.milliseconds
      let subject = try await BackupCommand.status(of: database, client)
      if let volume = subject.volume { return try await restore(volume, order, client) }
      let stack = subject.stack
      if inPlace {
        let target = order.toMilliseconds.map { "its state at \(ClockTime.text($0))" } ?? "a restored state"
        let files = try await noticeOfFiles(in: database, client)
        try Question.confirm(
          "This replaces the data of database \(database) with \(target) and restarts stack \(stack)."
            + files,
          byTyping: database, given: confirm)
      }
      guard let report = try await BackupCommand.run(order, client, cluster, waiting) else { return }
      let note =
        inPlace
        ? "The old data is kept in .removed-\(database)-TIME in each node's postgres data directory, until "
          + "`tercet db prune \(database)` deletes it."
        : "Connect with `tercet db psql \(order.copy)`; remove it with `tercet db remove \(order.copy)`."
      cluster.json ? StandardError.line("tercet: \(note)") : Terminal.standardOutput.line(note)
      if inPlace, let last = report.databases.first(where: { $0.name == database })?.backup?.lastBackup,
        last.outcome == .foreignRepository
      {
        StandardError.line("tercet: warning: database \(database) is not backed up: \(last.message)")
      }
    }

    /// The other volumes with backups that have to be on the same node; none without --in-place and --node.
    private func connectedVolumes(_ client: OperatorClient) async throws -> [VolumeStatus] {
      guard inPlace, node != nil else { return [] }
      let all = try await client.status(isCurrent: true).volumes ?? []
      guard let own = all.first(where: { $0.name == database }) else { return [] }
      // The cluster names only those that have data on a node.
      return all.filter {
        $0.name != database && $0.backup != nil
          && (own.backup?.connectedVolumes?.contains($0.name) == true
            || $0.services.contains(where: own.services.contains))
      }
    }

    /// The first restore moves the services, and their other volumes then await theirs.
    private func restore(
      _ volume: VolumeStatus, _ order: BackupOrder, andThen others: [VolumeStatus], _ restoration: Restoration
    ) async throws {
      let client = restoration.client
      let subject = try await BackupCommand.status(of: database, client)
      let effects = await subject.sideEffects(of: order, client)
      let failure = try await restoration.restore(volume, order, andThen: others.map(\.name))
      let remedies = try await connectedVolumes(client).filter(\.awaitsRestore).map {
        "run `tercet backup restore \($0.name) --in-place`"
      }
      guard failure == nil, remedies.isEmpty else {
        throw CommandFailure(
          .unfinished,
          "volume \(database) is restored, but its services still wait: "
            + ([failure].compactMap(\.self) + remedies).joined(separator: "; "))
      }
      try await restoration.finish(database, since: subject.index, effects) { AppliedGoal(index: $0) }
    }

    private func noticeOfFiles(in database: String, _ client: OperatorClient) async throws -> String {
      try await client.status(isCurrent: true).noticeOfFiles(in: database, that: "are replaced too")
    }

    private func restore(_ volume: VolumeStatus, _ order: BackupOrder, _ client: OperatorClient) async throws
    {
      var order = order
      let joined = inPlace && !volumeOnly ? volume.database : nil
      order.joint = joined == nil ? nil : true
      order.salvage = salvage ? true : nil
      let restoration = Restoration(client: client, cluster: cluster, timeout: waiting.timeout)
      let others = try await connectedVolumes(client).filter {
        $0.awaitsRestore || $0.nodes.contains { $0 != node && volume.nodes.contains($0) }
      }
      if let other = others.first, waiting.detach {
        throw CommandFailure(
          .error, "nothing was changed: volume \(other.name) is restored too; leave out --detach")
      }
      if inPlace {
        var files = ""
        if let joined { files = try await noticeOfFiles(in: joined, client) }
        let also = others.map { "volume \($0.name)" } + (joined.map { ["database \($0)"] } ?? [])
        try Question.confirm(
          "This replaces the data of volume \(database)\(also.map { " and that of \($0)" }.joined()) with a backup "
            + "and restarts stack \(volume.stack).\(files)", byTyping: database, given: confirm)
      }
      if inPlace, node != nil, !waiting.detach {
        try await restore(volume, order, andThen: others, restoration)
      } else if try await BackupCommand.run(order, client, cluster, waiting) == nil {
        return
      }
      let backup = try await BackupCommand.status(of: database, client).backup
      if let result = backup.lastRestore {
        StandardError.line("tercet: on node \(result.node): \(result.message)")
      }
      if inPlace, let last = backup.lastBackup, last.outcome == .foreignRepository {
        StandardError.line("tercet: warning: volume \(database) is not backed up: \(last.message)")
      }
    }
  }
}
