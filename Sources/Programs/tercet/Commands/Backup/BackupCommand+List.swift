import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension BackupCommand {
  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls",
      abstract: "Lists the backups of a database or a volume, and the times that can be restored.",
      discussion: """
        It reads the repository. Times are in this machine's time zone. Each unbroken history of the data has a stanza \
        of its own, and other clusters' may lie beside them. With --json each backup is one line.

        Example:
          tercet backup ls plone
        """)

    @Argument(help: BackupCommand.subjectHelp, completion: .names(.database))
    var database: String

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if database == ClusterBackup.name { return try await ClusterBackupCommand.List.show(client, cluster) }
      let list = try await BackupCommand.list(of: database, client)
      if database.namesVolume, list.undecipherableStanzas?.isEmpty == false {
        throw CommandFailure(.error, list.warnings.joined(separator: "; "))
      }
      for warning in list.warnings { StandardError.line("tercet: warning: \(warning)") }
      for line in cluster.json
        ? list.backups.map({ JSON.text($0) }) : database.namesVolume ? list.volumeLines : list.lines
      {
        Terminal.standardOutput.line(line)
      }
    }
  }
}
