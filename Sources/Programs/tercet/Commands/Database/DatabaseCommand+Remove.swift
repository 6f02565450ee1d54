import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension DatabaseCommand {
  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove",
      abstract: "Stops a database and removes it from the cluster, but keeps its data.",
      discussion: """
        Asks for the database's name to be typed. No data is deleted: each node renames the database's directory to \
        .removed-NAME-TIME, which `tercet db prune NAME` deletes. The database's backups end, and the existing ones stay. \
        Drop the database from its stack file too, or the next deploy creates a new, empty one. A database that holds a \
        shared volume cannot be removed.

        Examples:
          tercet db remove plone
          tercet db remove plone --confirm plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Option(
      help: ArgumentHelp(
        "The database's name again, instead of typing it; required without a terminal.", valueName: "name"))
    var confirm: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let whole = try await client.status(isCurrent: true)
      let status = try whole.database(named: database)
      if let volume = whole.sharedVolumes(in: database).first {
        let refusal = SharingRefusal(.inDatabase, volume: volume.source, subject: database)
        throw CommandFailure(.error, "nothing was changed: \(refusal)")
      }
      try Question.confirm(
        "This stops database \(database) of stack \(status.stack) and disconnects its clients."
          + (status.backup == nil ? "" : " Its backups end."),
        byTyping: database,
        given: confirm)
      let report = try await Change(
        client: client, cluster: cluster, waiting: waiting, followUp: "tercet status"
      ).make(
        .removeDatabase(database), interrupted: "\(database) is removed; the nodes rename its data directory"
      ) { DatabaseRemovalGoal(index: $0.index, database: database) }
      for note in notes(stack: status.stack, lostNodes: report?.lostNodes ?? []) {
        cluster.json ? StandardError.line("tercet: \(note)") : Terminal.standardOutput.line(note)
      }
    }

    private func notes(stack: String, lostNodes: [String]) -> [String] {
      let lost = lostNodes.map {
        "Node \($0) is unreachable; if it has a copy, it renames the directory when it returns."
      }
      let kept =
        "The data is kept in .removed-\(database)-TIME in each node's postgres data directory, until "
        + "`tercet db prune \(database)` deletes it."
      return [kept] + lost
        + [
          "If the stack file of \(stack) has \(database), drop it there, or the next deploy creates a new, empty database."
        ]
    }
  }
}
