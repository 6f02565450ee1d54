import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension DatabaseCommand {
  struct History: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "history",
      abstract: "Lists a database's failovers, switchovers and other changes of mode.",
      discussion: """
        The last \(DatabaseTransition.capacity) changes are kept, and shown oldest first. With --json each is one line.

        Example:
          tercet db history plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let history: DatabaseHistory
      do throws(ClientError) {
        history = try await client.history(ofDatabase: database)
      } catch {
        // The status names the databases that exist.
        if case .rejected(.notFound, _) = error { _ = try await client.operableDatabase(named: database) }
        throw error
      }
      AgeWarning.show(history.freshness)
      let lines = cluster.json ? history.transitions.map { JSON.text($0) } : Self.table(history).lines
      for line in lines { Terminal.standardOutput.line(line) }
    }

    private static func table(_ history: DatabaseHistory) -> TextTable {
      var table = TextTable(["time", "epoch", "mode", "summary", "reason"])
      for transition in history.transitions {
        table.add([
          ClockTime.text(transition.wallClockMilliseconds), String(transition.epoch), "\(transition.mode)",
          transition.summary, transition.reason ?? "-",
        ])
      }
      return table
    }
  }
}
