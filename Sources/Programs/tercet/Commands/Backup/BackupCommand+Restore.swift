import APIClient
import APIDocuments
import ArgumentParser
import Foundation

extension BackupCommand {
  struct Restore: ClusterCommand {
    static let configuration = CommandConfiguration(
      abstract: "Restores a database from its backups, into a new database or in place.",
      discussion: """
        The data is restored beside the live database, which stays as it is if that fails. By default it becomes the \
        new database NAME-restored, with the same owner and password. With --in-place the stack's services are stopped, \
        the old data is moved away, the caches are flushed and the services start again.

        Examples:
          tercet backup restore plone
          tercet backup restore plone --to "2026-01-05 14:30:00" --into plone-monday
          tercet backup restore plone --to 2026-01-05T13:30:00Z --in-place
        """)

    @Argument(help: "The database's name.")
    var database: String

    @Option(
      help: ArgumentHelp(
        "Replay the commits up to this time, in this machine's time zone unless it ends in Z or an offset. "
          + "`backup` stops at the end of the backup. By default all archived commits are replayed.",
        valueName: "time"))
    var to: String?

    @Option(
      help: ArgumentHelp("The backup to begin with; the newest that fits if left out.", valueName: "label"))
    var backup: String?

    @Option(
      help: ArgumentHelp(
        "The history to read, as `tercet backup ls` names it; the database's own if left out.",
        valueName: "stanza"))
    var history: String?

    @Option(help: ArgumentHelp("The new database's name.", valueName: "name"))
    var into: String?

    @Option(help: "The new database's port; the next free one if left out.")
    var port: Int?

    @Flag(help: "Replace the database's own data. Asks for its name to be typed.")
    var inPlace = false

    @Option(
      help: ArgumentHelp(
        "The database's name again, instead of typing it; required without a terminal.", valueName: "name"))
    var confirm: String?

    @Option(
      help: ArgumentHelp(
        "The node that restores, if the primary's is lost. Before --in-place, make sure that machine is off.",
        valueName: "node"))
    var on: String?

    @OptionGroup var waiting: Wait
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if inPlace, into != nil || port != nil {
        throw ValidationError("--in-place cannot be combined with --into or --port")
      }
      if !inPlace, confirm != nil { throw ValidationError("--confirm is only for --in-place") }
      try RestoreTime.check(to)
    }

    func run(with client: OperatorClient) async throws {
      var order = BackupOrder(database: database, action: inPlace ? .restoreInPlace : .restore)
      (order.label, order.node, order.into, order.port) = (backup, on, into, port)
      order.history = history
      (order.toBackup, order.toMilliseconds) = (to == "backup", to.flatMap(RestoreTime.milliseconds))
      let stack = try await BackupCommand.status(of: database, client).database.stack
      if inPlace {
        let target = order.toMilliseconds.map { "its state at \(ClockTime.text($0))" } ?? "a restored state"
        try Question.confirm(
          "This replaces the data of database \(database) with \(target) and restarts stack \(stack).",
          byTyping: database, given: confirm)
      }
      guard let report = try await BackupCommand.run(order, client, cluster, waiting) else { return }
      let note =
        inPlace
        ? "The old data is kept in .removed-\(database)-TIME in each node's postgres data directory. The services of "
          + "\(stack) are starting and the secondary is being copied; see `tercet status`."
        : "Connect with `tercet db psql \(order.copy)`; remove it with `tercet db remove \(order.copy)`."
      cluster.json ? StandardError.line("tercet: \(note)") : Terminal.standardOutput.line(note)
      if inPlace, let last = report.databases.first(where: { $0.name == database })?.backup?.lastBackup,
        last.outcome == .foreignRepository
      {
        StandardError.line("tercet: warning: database \(database) is not backed up: \(last.message)")
      }
    }
  }
}
