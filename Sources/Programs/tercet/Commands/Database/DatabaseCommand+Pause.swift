import APIClient
import APIDocuments
import ArgumentParser

extension DatabaseCommand {
  struct Pause: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "pause",
      abstract: "Suspends a database's failover, for maintenance.",
      discussion: """
        Tercet does not start, stop, copy or promote the database's servers until `tercet db resume`. Servers that \
        run keep running.

        Example:
          tercet db pause plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      _ = try await client.operableDatabase(named: database)
      try await Change(database: database, client: client, cluster: cluster, waiting: waiting).make(
        .pauseDatabase(database), interrupted: "\(database) is paused"
      ) { AppliedGoal(index: $0.index) }
    }
  }

  struct Resume: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "resume",
      abstract: "Resumes a paused database's failover.",
      discussion: """
        Example:
          tercet db resume plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      _ = try await client.operableDatabase(named: database)
      var change = Change(database: database, client: client, cluster: cluster, waiting: waiting)
      change.sideEffects = SideEffects(givingTimeTo: [], databases: [database])
      try await change.make(
        .resumeDatabase(database), interrupted: "\(database) is resumed"
      ) { AppliedGoal(index: $0.index) }
    }
  }
}
