import APIClient
import APIDocuments
import ArgumentParser

/// `tercet backup`: creates, lists, verifies and restores the backups of a database.
struct BackupCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup", abstract: "Creates, lists, verifies and restores database backups.",
    discussion: "A database gets scheduled backups and restore drills from `backup:` in its stack file.",
    subcommands: [Create.self, List.self, Verify.self, Restore.self, Cancel.self])

  /// `WaitOptions` with a limit that suits large databases.
  struct Wait: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Do not wait: the cluster continues by itself.")
    var detach = false

    @Option(
      help: ArgumentHelp(
        "How long to wait, such as 90s, 10m or 1h; then the exit code is 4, and the cluster continues.",
        valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(86_400), description: "24h")

    var options: WaitOptions {
      var options = WaitOptions()
      (options.detach, options.timeout) = (detach, timeout)
      return options
    }
  }

  /// - Throws: `CommandFailure` if there is no such database, or it has no backups.
  static func status(of name: String, _ client: OperatorClient) async throws -> (
    database: DatabaseStatus, backup: BackupStatus, index: UInt64
  ) {
    let (database, index) = try await client.operableDatabase(named: name)
    guard let backup = database.backup else {
      throw CommandFailure(
        .error, "database \(name) has no backups; add `backup:` to it in stack \(database.stack)")
    }
    return (database, backup, index)
  }

  /// Submits an order and follows its run. A backup or a drill first waits for the run before it.
  @discardableResult
  static func run(_ order: BackupOrder, _ client: OperatorClient, _ cluster: ClusterOptions, _ wait: Wait)
    async throws
    -> ProgressReport?
  {
    let name = order.database
    let change = Change(client: client, cluster: cluster, waiting: wait.options, followUp: "tercet status")
    // A manager before version 0.3 would ignore the key, and read another history.
    if order.history != nil,
      try await client.backups(ofDatabase: name).backups.contains(where: { $0.own == nil })
    {
      throw CommandFailure(
        .error, "--history needs managers of version 0.3; choose with --backup LABEL instead")
    }
    let queues = !wait.detach && [.create, .verify].contains(order.action)
    while true {
      let (_, backup, index) = try await status(of: name, client)
      if queues, backup.running != nil {
        Interrupt.announce("nothing was changed")
        _ = try await Waiting(
          client: client, options: wait.options, isSilent: cluster.json, followUp: "tercet status"
        )
        .wait(for: BackupIdleGoal(index: index, database: name))
      }
      do {
        return try await change.make(
          .backup(order),
          interrupted: "it continues; see `tercet status`, or run `tercet backup cancel \(name)`"
        ) { BackupGoal(index: $0.index, database: name) }
      } catch ClientError.refused(let reason) where queues && reason.contains("is running; wait for it") {
        // A scheduled run started first. Wait for it and retry.
      }
    }
  }

  struct Create: ClusterCommand {
    static let configuration = CommandConfiguration(
      abstract: "Backs a database up now.",
      discussion: """
        The backup is differential unless a full one is due.

        Examples:
          tercet backup create plone
          tercet backup create plone --full
        """)

    @Argument(help: "The database's name.")
    var database: String

    @Flag(help: "Copy all files, not only those changed since the last full backup.")
    var full = false

    @Flag(
      help: "Back up although the repository holds an earlier database of this name. Its backups are kept.")
    var startOver = false

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: .create)
      (order.full, order.startOver) = (full, startOver)
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Verify: ClusterCommand {
    static let configuration = CommandConfiguration(
      abstract: "Runs a restore drill: restores a backup into a scratch server and checks it.",
      discussion: """
        Replays all later WAL and reads every table and B-tree index. The live database is not touched.

        Examples:
          tercet backup verify plone
          tercet backup verify plone --backup 20260104-020000F
        """)

    @Argument(help: "The database's name.")
    var database: String

    @Option(help: ArgumentHelp("The backup to check; the newest if left out.", valueName: "label"))
    var backup: String?

    @Option(
      help: ArgumentHelp(
        "The history to read, as `tercet backup ls` names it; the database's own if left out.",
        valueName: "stanza"))
    var history: String?

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: .verify)
      (order.label, order.history) = (backup, history)
      try await BackupCommand.run(order, client, cluster, waiting)
    }
  }

  struct Cancel: ClusterCommand {
    static let configuration = CommandConfiguration(
      abstract: "Cancels a database's running backup, drill, restore or copy.",
      discussion: """
        A restore can be cancelled until it moves the old data away.

        Example:
          tercet backup cancel plone
        """)

    @Argument(help: "The database's name.")
    var database: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if try await client.operableDatabase(named: database).database.runningCopy == nil {
        _ = try await BackupCommand.status(of: database, client)
      }
      try await Change(database: database, client: client, cluster: cluster, waiting: waiting).make(
        .backup(BackupOrder(database: database, action: .cancel)), interrupted: "it is cancelled"
      ) { AppliedGoal(index: $0.index) }
    }
  }
}
