import APIClient
import APIDocuments
import ArgumentParser
import Support

struct Promote: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "promote",
    abstract: "Promotes a database's secondary to primary, without losing a commit.",
    discussion: """
      The old primary stops cleanly, the secondary receives all it wrote and takes over, and the old primary \
      follows it. Requests to the services that use the database wait for about a second. \
      If the secondary is not in sync or cannot be promoted, it is refused. If its WAL replay lags, the command \
      first waits for that, also with --detach.

      If the only copy with every commit is permanently lost or has failed, --node promotes an incomplete \
      copy. The commits that it lacks are lost.

      Examples:
        tercet db promote plone
        tercet db promote plone --node b --accept-lost-commits
      """)

  @Argument(help: "The database's name.", completion: .names(.database))
  var database: String

  @Option(help: "The node whose incomplete copy takes over.", completion: .names(.node))
  var node: String?

  @Flag(
    help:
      "Accept the loss of the commits that the copy lacks; only if the complete copy is lost or has failed.")
  var acceptLostCommits = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    guard acceptLostCommits == (node != nil) else {
      throw ValidationError(
        "--node NODE and --accept-lost-commits go together; without them the synchronous secondary is promoted"
      )
    }
  }

  var submittedNames: [(kind: NameKind, name: String?)] { [(.database, database), (.node, node)] }

  func run(with client: OperatorClient) async throws {
    if let node {
      try await Change(client: client, cluster: cluster, waiting: waiting).make(
        .takeOver(database: database, node: node),
        interrupted: "\(node) is still taking over \(database); see `tercet status`"
      ) { PromotionGoal(index: $0.index, database: database, target: node) }
      return
    }
    let deadline = ContinuousClock.now + waiting.timeout.duration
    try await awaitReplay(client, until: deadline)
    let status = try await promotableStatus(client)
    let target = status?.secondary ?? ""
    let warnings = status?.servers.first { $0.node == target }?.warnings ?? []
    try await Change(client: client, cluster: cluster, waiting: waiting).make(
      .promote(database: database),
      interrupted: "the switchover of \(database) continues; see `tercet status`"
    ) {
      PromotionGoal(index: $0.index, database: database, target: target, earlierWarnings: warnings)
    } repeats: {
      // The cluster abandons a switchover for which the secondary falls behind.
      try await awaitReplay(client, until: deadline)
    }
  }

  /// Returns whether the secondary's replay lagged.
  @discardableResult
  private func awaitReplay(_ client: OperatorClient, until deadline: ContinuousClock.Instant) async throws
    -> Bool
  {
    var lag: String?
    let hasCaughtUp = try await waitUntil(every: .milliseconds(250), within: deadline - .now) {
      let status = try await client.status(isCurrent: true).databases.first { $0.name == database }
      guard status?.mode == .sync, status?.promotionObstacle == nil,
        let server = status?.servers.first(where: { $0.delaysSwitchover == true })
      else { return true }
      let text =
        "\(server.node): \(server.findings?.first { $0.kind == .lag }?.message ?? "its WAL replay lags")"
      if lag == nil {
        Interrupt.announce("nothing was changed")
        StandardError.line("waiting for \(text)")
      }
      lag = text
      return false
    }
    guard hasCaughtUp else {
      throw CommandFailure(.unfinished, "nothing was changed within \(waiting.timeout); \(lag ?? "")")
    }
    return lag != nil
  }

  /// Waits up to 10 s for a secondary that cannot be promoted: a restart with higher limits takes a few.
  private func promotableStatus(_ client: OperatorClient) async throws -> DatabaseStatus? {
    var status: DatabaseStatus?
    var obstacle: String?
    let isSettled = try await waitUntil(every: .milliseconds(250), within: .seconds(10)) {
      // A lagging manager may show the roles reversed, and the switchover would then seem abandoned.
      status = try await client.status(isCurrent: true).databases.first { $0.name == database }
      obstacle = status?.promotionObstacle ?? obstacle
      guard obstacle != nil, let status, status.mode == .sync else { return true }
      return status.replicated && status.servers.contains { $0.streaming == true }
    }
    guard !isSettled, let obstacle else { return status }
    throw CommandFailure(.error, "nothing was changed: \(obstacle); see `tercet db status \(database)`")
  }
}
