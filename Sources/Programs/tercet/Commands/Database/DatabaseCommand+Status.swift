import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension DatabaseCommand {
  struct Status: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "status",
      abstract: "Shows the members of all databases, or of one.",
      discussion: """
        LAG is the primary's WAL that the secondary has not replayed. PENDING RESTART lists the parameters whose new \
        values need a restart. Problems follow each table; the exit code is 0 even then.

        Examples:
          tercet db status
          tercet db status plone --json
        """)

    @Argument(help: "The database's name; all databases if left out.", completion: .names(.database))
    var database: String?

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`. The keys mean the same as in `ClusterStatus`.
    struct Document: Encodable {
      let answeredBy: String
      let isCurrent: Bool
      let unconfirmedMilliseconds: Int
      let databases: [DatabaseStatus]
      let problems: [String]

      init(_ databases: [DatabaseStatus], in status: ClusterStatus) {
        answeredBy = status.answeredBy
        isCurrent = status.isCurrent
        unconfirmedMilliseconds = status.unconfirmedMilliseconds
        self.databases = databases
        problems =
          [status.freshness.warning].compactMap(\.self)
          + databases.flatMap(status.diagnosis(of:)).filter { !$0.code.isAdvisory }.map(\.message.encoded)
      }
    }

    func run(with client: OperatorClient) async throws {
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      let databases = try database.map { [try status.database(named: $0)] } ?? status.databases
      let terminal = Terminal.standardOutput
      guard !cluster.json else { return terminal.line(JSON.text(Document(databases, in: status))) }
      let sections = databases.map { database in
        let title =
          "\(database.name) (stack \(database.stack), epoch \(database.epoch)): \(database.condition)"
          + (database.port.flatMap { $0 == DatabaseSpecification.standardPort ? nil : "; port \($0)" } ?? "")
        let lines = status.diagnosis(of: database).map {
          terminal.paint("! \($0.message.encoded)", $0.code.isAdvisory ? .yellow : .red)
        }
        return ([title] + database.memberTable.lines + database.maintenanceLines + lines).joined(
          separator: "\n")
      }
      terminal.line(sections.isEmpty ? "There are no databases." : sections.joined(separator: "\n\n"))
    }
  }
}

extension ClusterStatus {
  fileprivate func diagnosis(of database: DatabaseStatus) -> [Problem] {
    DatabaseDiagnosis(database, isCurrent: isCurrent).problems
  }
}
