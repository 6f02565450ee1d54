import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension DatabaseCommand {
  struct Adopt: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "adopt",
      abstract: "Lets a new database go on with the data that its directory already holds.",
      discussion: """
        For a cluster with one data node that has lost its log. `tercet cluster recover` adopts the data that its export \
        identifies. Without such an export, deploy the stack again and use this command: it is your word that no newer \
        copy exists.

        Example:
          tercet db adopt plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await Change(database: database, client: client, cluster: cluster, waiting: waiting).make(
        .adoptDatabase(database), interrupted: "\(database) adopts its data; see `tercet status`"
      ) { AdoptionGoal(index: $0.index, database: database) }
    }
  }
}

private struct AdoptionGoal: Goal {
  let index: UInt64
  let database: String

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }) else {
      return .failed("\(database) was removed meanwhile")
    }
    guard status.primary != nil else { return .halted("the data is not adopted; `tercet status` says why") }
    return status.writable ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.databases.filter { $0.name == database }.map { .init(name: database, text: $0.summary) }
  }
}
