import APIClient
import APIDocuments
import ArgumentParser

extension BackupCommand {
  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the backups in a database's repository, oldest first.",
      discussion: """
        ENDED is the earliest time that a restore from the backup can reach, in this machine's time zone. Each restore \
        in place and each major upgrade begins a new stanza. With --json each backup is one line.

        Example:
          tercet backup ls plone
        """)

    @Argument(help: "The database's name.")
    var database: String

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let list: BackupList
      do throws(ClientError) {
        list = try await client.backups(ofDatabase: database)
      } catch {
        // The status tells whether the database, its backups or the route are unknown.
        if case .rejected(.notFound, _) = error { _ = try await BackupCommand.status(of: database, client) }
        throw error
      }
      for warning in list.warnings { StandardError.line("tercet: warning: \(warning)") }
      var table = TextTable(["backup", "type", "ended", "database", "stored", "postgres", "stanza"])
      for backup in list.backups {
        table.add([
          backup.label, "\(backup.type)", String(ClockTime.text(backup.endedMilliseconds).dropLast(4)),
          DatabaseStatus.size(backup.databaseBytes), DatabaseStatus.size(backup.storedBytes),
          backup.postgresVersion,
          backup.stanza,
        ])
      }
      let text = list.backups.isEmpty ? ["There are no backups."] : table.lines
      for line in cluster.json ? list.backups.map({ JSON.text($0) }) : text {
        Terminal.standardOutput.line(line)
      }
    }
  }
}
