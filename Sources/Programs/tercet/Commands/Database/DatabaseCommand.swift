import APIClient
import APIDocuments
import ArgumentParser

/// `tercet db`: inspects and operates Postgres databases.
struct DatabaseCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "db", abstract: "Inspects and operates the Postgres databases.",
    discussion: "Databases are created and configured by `tercet deploy`.",
    subcommands: [
      Status.self, History.self, Activity.self, Psql.self, Promote.self, Restart.self, Reinit.self,
      Pause.self, Resume.self,
      Adopt.self,
      Remove.self, Prune.self, Copy.self, Dump.self, Import.self, Upgrade.self, UpdateExtensions.self,
      CertificateCommand.self,
    ])
}

extension ClusterStatus {
  /// - Throws: `CommandFailure`, with the names that exist.
  func database(named name: String) throws -> DatabaseStatus {
    if let database = databases.first(where: { $0.name == name }) { return database }
    let names = databases.map(\.name).joined(separator: ", ")
    throw CommandFailure(
      .error,
      "there is no database \(name); " + (names.isEmpty ? "the cluster has none" : "the cluster has \(names)")
    )
  }
}

extension OperatorClient {
  /// The current status of a database that a command is about to change.
  ///
  /// - Throws: `ClientError`; `CommandFailure` if there is no such database.
  func operableDatabase(named name: String) async throws -> (database: DatabaseStatus, index: UInt64) {
    let status = try await status(isCurrent: true)
    return (try status.database(named: name), status.appliedIndex)
  }
}

extension Change {
  init(database: String, client: OperatorClient, cluster: ClusterOptions, waiting: WaitOptions) {
    self.init(client: client, cluster: cluster, waiting: waiting, followUp: "tercet db status \(database)")
  }
}
