import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// `tercet backup`: creates, lists, verifies and restores the backups of a database or a volume.
struct BackupCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Creates, lists, verifies and restores backups of databases and volumes.",
    discussion: """
      A database gets scheduled backups and restore drills from `backup:` in its stack file, and a volume from \
      `x-backup`. A volume's name is STACK/VOLUME.
      """,
    subcommands: [Create.self, List.self, Verify.self, Restore.self, Cancel.self])

  /// `WaitOptions` with a limit that suits large databases.
  struct Wait: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Do not wait: the cluster continues by itself.")
    var detach = false

    @Option(
      help: ArgumentHelp(
        "How long to wait, such as 90s, 10m or 1h; then the exit code is 4, and the cluster continues.",
        valueName: "time"))
    var timeout = Wait.usualLimit

    static let usualLimit = TimeLimit(duration: .seconds(86_400), description: "24h")

    var options: WaitOptions {
      var options = WaitOptions()
      options.detach = detach
      options.timeout = timeout
      return options
    }
  }

  /// A database or a volume with backups, as of an entry.
  struct Subject {
    let stack: String
    let backup: BackupStatus
    let index: UInt64
    /// The volume, or nil for a database.
    var volume: VolumeStatus?

    /// The order's side effects, or nil if the order stops and starts no task.
    func sideEffects(of order: BackupOrder, _ client: OperatorClient) async -> SideEffects? {
      if order.action == .restoreInPlace {
        let joined = order.joint == nil ? nil : volume?.database
        let database = volume == nil ? order.database : joined
        return await SideEffects(
          stacks: [stack], services: volume?.services ?? [], databases: database.map { [$0] } ?? [], client)
      }
      guard order.action == .create, let volume else { return nil }
      let present = await SideEffects(client)
      // A backup may stop the volume's writers. It does not repair one, and has succeeded also if one stays down.
      return SideEffects(
        givingTimeTo: volume.services.filter { volume.awaitsRestore || present.hasServed($0) })
    }
  }

  static var subjectHelp: ArgumentHelp {
    ArgumentHelp("The database's name, or STACK/VOLUME.", valueName: "name")
  }

  static var salvageHelp: ArgumentHelp {
    "Restore the intact files of a volume's damaged backup, and name the lost ones."
  }

  /// - Throws: `CommandFailure` if there is no such database or volume, or it has no backups.
  static func status(of name: String, _ client: OperatorClient) async throws -> Subject {
    guard name != ClusterBackup.name else {
      let status = try await client.status(isCurrent: true)
      guard let backup = status.clusterBackup else {
        throw CommandFailure(
          .error, "the cluster does not back itself up; run `tercet cluster backup enable`")
      }
      return Subject(stack: "", backup: backup, index: status.appliedIndex)
    }
    guard !name.namesVolume else {
      try await client.requireMinimumLevel()
      let status = try await client.status(isCurrent: true)
      guard let volume = status.volumes?.first(where: { $0.name == name }) else {
        if let shared = status.sharedVolumes?.first(where: { $0.name == name }) {
          throw CommandFailure(.error, shared.backupAdvice)
        }
        throw CommandFailure(.error, "there is no volume \(name); `tercet status` lists those with backups")
      }
      guard let backup = volume.backup else {
        throw CommandFailure(
          .error, "volume \(name) has no backups; add `x-backup` to it in stack \(volume.stack)")
      }
      return Subject(stack: volume.stack, backup: backup, index: status.appliedIndex, volume: volume)
    }
    let (database, index) = try await client.operableDatabase(named: name)
    guard let backup = database.backup else {
      throw CommandFailure(
        .error, "database \(name) has no backups; add `backup:` to it in stack \(database.stack)")
    }
    return Subject(stack: database.stack, backup: backup, index: index)
  }

  /// Reads the repository.
  static func list(of name: String, _ client: OperatorClient) async throws -> BackupList {
    if name.namesVolume {
      let holders = try await status(of: name, client).volume?.nodes ?? []
      let worker = client.nodes.first { holders.contains($0.name) && !client.managers.contains($0) }
      if let worker, let list = try? await client.backups(ofVolume: name, at: worker) { return list }
      return try await client.backups(ofVolume: name)
    }
    do throws(ClientError) {
      return try await client.backups(ofDatabase: name)
    } catch {
      // The status tells whether the database or its backups are unknown.
      if case .rejected(.notFound, _) = error { _ = try await status(of: name, client) }
      throw error
    }
  }

  /// Submits an order and follows its run. A backup or a drill first waits for the run before it.
  @discardableResult
  static func run(_ order: BackupOrder, _ client: OperatorClient, _ cluster: ClusterOptions, _ wait: Wait)
    async throws
    -> ProgressReport?
  {
    let name = order.database
    var change = Change(client: client, cluster: cluster, waiting: wait.options, followUp: "tercet status")
    let queues = !wait.detach && [.create, .verify].contains(order.action)
    while true {
      let subject = try await status(of: name, client)
      change.sideEffects = await subject.sideEffects(of: order, client)
      if order.startOver == true, subject.volume?.awaitsRestore == true {
        // There is nothing to back up until its services have started.
        return try await change.make(.backup(order), interrupted: "its services start") {
          AppliedGoal(index: $0.index)
        }
      }
      if order.startOver == true, try await client.status(isCurrent: true).rehearsal == true {
        cluster.say("\(name) gets its first backup after `tercet cluster confirm`")
        return try await change.make(.backup(order), interrupted: "it keeps its present data") {
          AppliedGoal(index: $0.index)
        }
      }
      if queues, subject.backup.running != nil {
        Interrupt.announce("nothing was changed")
        _ = try await Waiting(
          client: client, options: wait.options, isSilent: cluster.json, followUp: "tercet status"
        )
        .wait(for: BackupIdleGoal(index: subject.index, database: name))
      }
      do {
        return try await change.make(
          .backup(order),
          interrupted: "it continues; see `tercet status`, or run `tercet backup cancel \(name)`"
        ) {
          BackupGoal(
            index: $0.index, database: name, joined: order.joint == true ? subject.volume?.database : nil)
        }
      } catch let error as ClientError {
        // A scheduled run may have started first.
        guard queues, case .refused = error,
          try await status(of: name, client).backup.newestRun > subject.backup.newestRun
        else { throw error }
      }
    }
  }

  struct Create: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "create",
      abstract: "Backs a database or a volume up now.",
      discussion: """
        A database's backup is differential unless a full one is due. A volume's stores only what is new.

        Examples:
          tercet backup create plone
          tercet backup create plone --full
          tercet backup create plone/uploads
        """)

    @Argument(help: BackupCommand.subjectHelp, completion: .names(.database))
    var database: String

    @Flag(help: "Copy all files, not only those that have changed.")
    var full = false

    @Flag(
      help:
        "Go on with the present data although the repository holds other data of this name, which is kept.")
    var startOver = false

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: .create)
      order.full = full
      order.startOver = startOver
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Verify: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "verify",
      abstract: "Runs a restore drill: restores a backup into a scratch place and checks it.",
      discussion: """
        For a database it replays all later WAL and reads every table and B-tree index. It then restores to the \
        restore point of each volume that names it as its `database`. For a volume it runs the \
        command `check`. The live data is not touched.

        Examples:
          tercet backup verify plone
          tercet backup verify plone --backup 20260104-020000F
        """)

    @Argument(help: BackupCommand.subjectHelp, completion: .names(.database))
    var database: String

    @Option(help: ArgumentHelp("The backup to check; the newest if left out.", valueName: "label"))
    var backup: String?

    @Option(
      help: ArgumentHelp(
        "The history to read, as `tercet backup ls` names it; its own if left out.",
        valueName: "stanza"))
    var history: String?

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: .verify)
      order.label = backup
      order.history = history
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Cancel: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "cancel",
      abstract: "Cancels a running backup, drill, restore or copy.",
      discussion: """
        A restore can be cancelled until it moves the old data away.

        Example:
          tercet backup cancel plone
        """)

    @Argument(help: BackupCommand.subjectHelp, completion: .names(.database))
    var database: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let stack = try await owningStack(client)
      var change = Change(database: database, client: client, cluster: cluster, waiting: waiting)
      change.sideEffects = await .returning(client) { $0.stack == stack }
      try await change.make(
        .backup(BackupOrder(database: database, action: .cancel)), interrupted: "it is cancelled"
      ) { AppliedGoal(index: $0.index) }
    }

    /// The target of a copy need not have backups.
    private func owningStack(_ client: OperatorClient) async throws -> String {
      if !database.namesVolume, database != ClusterBackup.name {
        let status = try await client.operableDatabase(named: database).database
        if status.runningCopy != nil { return status.stack }
      }
      return try await BackupCommand.status(of: database, client).stack
    }
  }
}

extension BackupStatus {
  fileprivate var newestRun: UInt64 {
    [running?.id, lastBackup?.id, lastDrill?.id, lastRestore?.id].compactMap(\.self).max() ?? 0
  }
}
