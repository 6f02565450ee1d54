import APIClient
import APIDocuments
import ArgumentParser

/// `tercet db`: inspects and operates Postgres databases.
struct DatabaseCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "db", abstract: "Inspects and operates the Postgres databases.",
    discussion: "Databases are created and configured by `tercet deploy`.",
    subcommands: [
      List.self, Status.self, History.self, Activity.self, Logs.self, Psql.self, Promote.self, Restart.self,
      Reinit.self,
      Pause.self, Resume.self,
      Adopt.self,
      Remove.self, Prune.self, Copy.self, Dump.self, Import.self, Upgrade.self, UpdateExtensions.self,
      CertificateCommand.self,
    ])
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

extension DatabaseStatus {
  /// The nodes of its servers, the primary's first.
  ///
  /// - Throws: `CommandFailure` if it has no server.
  func serverNodes() throws -> [String] {
    var nodes: [String] = []
    for node in [primary, secondary].compactMap(\.self) + servers.map(\.node) where !nodes.contains(node) {
      nodes.append(node)
    }
    guard !nodes.isEmpty else {
      throw CommandFailure(.error, "database \(name) has no server: it is \(condition)")
    }
    return nodes
  }
}

extension Change {
  init(database: String, client: OperatorClient, cluster: ClusterOptions, waiting: WaitOptions) {
    self.init(client: client, cluster: cluster, waiting: waiting, followUp: "tercet db status \(database)")
  }
}
