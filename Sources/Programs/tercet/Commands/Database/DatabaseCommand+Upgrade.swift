import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct Upgrade: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "upgrade",
      abstract: "Upgrades a database to a new major version of Postgres, and keeps the old data.",
      discussion: """
        Both nodes need the new programs and room for a second copy of the data. After the checks the primary stops, \
        and the database is down while pg_upgrade copies it. If that fails, the old version serves again. The command \
        waits until the secondary is in sync on the new version. A rollback restarts the stack's services, and waits \
        until they serve.

        Examples:
          tercet db upgrade plone --to 18 --check
          tercet db upgrade plone --to 18 --timeout 2h
          tercet db upgrade plone --finish --confirm plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Option(help: ArgumentHelp("The new major version.", valueName: "version"))
    var to: Int?

    @Flag(help: "With --to: only run the checks, while the database serves.")
    var check = false

    @Flag(help: "Cancel an upgrade that has not taken effect yet.")
    var cancel = false

    @Flag(help: "Return to the old data. All changes since the upgrade are lost.")
    var rollback = false

    @Flag(help: "Delete the data that the upgrade, or its rollback, has kept.")
    var finish = false

    @Option(
      help: ArgumentHelp(
        "For --rollback and --finish: the database's name again; required without a terminal.",
        valueName: "name"))
    var confirm: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      guard [to != nil, cancel, rollback, finish].count(where: \.self) == 1 else {
        throw ValidationError("Give one of --to VERSION, --cancel, --rollback and --finish.")
      }
      if check, to == nil { throw ValidationError("--check needs --to VERSION.") }
    }

    func run(with client: OperatorClient) async throws {
      let (status, index) = try await client.operableDatabase(named: database)
      var change = Change(database: database, client: client, cluster: cluster, waiting: waiting)
      let action: DatabaseUpgradeOrder.Action =
        cancel ? .cancel : rollback ? .rollBack : finish ? .finish : check ? .check : .start
      if let to {
        if let primary = status.servers.first(where: { $0.node == status.primary }), primary.version == to {
          return change.skip(at: index, "\(database) runs Postgres \(to) already")
        }
        try checkPrograms(of: to, in: status)
      }
      if let question = question(about: status.upgrade) {
        try Question.confirm(question, byTyping: database, given: confirm)
      }
      if rollback { change.sideEffects = await SideEffects(stacks: [status.stack], client) }
      let report = try await change.make(
        .upgradeDatabase(DatabaseUpgradeOrder(database: database, action: action, version: to)),
        interrupted: "the cluster continues; see `tercet db status \(database)`"
      ) { DatabaseUpgradeGoal(index: $0.index, database: database, action: action) }
      guard !cluster.json, let note = report?.databases.first(where: { $0.name == database })?.upgradeNote,
        action != .cancel
      else { return }
      Terminal.standardOutput.line(note)
      if action == .start {
        Terminal.standardOutput.line(
          "Extensions keep their versions: `tercet db update-extensions \(database)` updates them.")
      }
    }

    private func checkPrograms(of version: Int, in status: DatabaseStatus) throws {
      for node in [status.primary, status.secondary].compactMap(\.self) {
        let server = status.servers.first { $0.node == node }
        let reason: String
        if let present = server?.version, present > version {
          reason = "\(node) runs Postgres \(present), which is newer"
        } else if let installed = server?.installedVersions {
          if installed.contains(version) { continue }
          reason =
            "\(node) lacks the programs of Postgres \(version); it has \(installed.map(String.init).joined(separator: ", ")). "
            + "Install them there, and name their directory in postgres.otherBinaries unless they are Debian's"
        } else {
          reason = "\(node) does not report its versions of Postgres; its manager is down"
        }
        throw CommandFailure(.error, "nothing was changed: \(reason)")
      }
    }

    /// The confirmation prompt. Nil if nothing would be destroyed; the cluster refuses invalid orders.
    private func question(about upgrade: DatabaseUpgradeStatus?) -> String? {
      guard let upgrade, let from = upgrade.from else { return nil }
      if rollback, upgrade.phase == .upgraded {
        return "This returns \(database) to Postgres \(from) and loses all changes since the upgrade."
      }
      guard finish, [.upgraded, .rolledBack].contains(upgrade.phase) else { return nil }
      return
        "This deletes the kept Postgres \(upgrade.phase == .upgraded ? from : upgrade.to) data of \(database)."
    }
  }
}
