import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Drain: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Moves all work off a node, for a planned reboot.",
    discussion: """
      Tasks move start-first, databases switch over, and another manager becomes the leader. Waits until \
      that is done and running jobs have ended. Exit code 4 if no other node can take a task or a database. A \
      service that is pinned to the node stays, unless you add --move-volumes. A task that must not run twice \
      stops before its replacement starts; the command names these tasks first.

      Example:
        tercet node drain a && ssh a reboot
        tercet node activate a                 # when it is back
      """)

  @Argument(help: "The node's name.")
  var node: String

  @Flag(help: "First move the node's pinned services with their data, as `tercet move` does.")
  var moveVolumes = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if moveVolumes, waiting.detach {
      throw ValidationError("--move-volumes cannot be combined with --detach")
    }
  }

  func run(with client: OperatorClient) async throws {
    let change = Change(client: client, cluster: cluster, waiting: waiting)
    let interrupted = "\(node) is still draining; `tercet node activate \(node)` takes it back"
    let tasks = await InterruptedTask.announce(on: node, client)
    func goal(at index: UInt64) -> DrainGoal {
      DrainGoal(index: index, node: node, managers: client.managers.map(\.name), interrupted: tasks)
    }
    let needsMoves = moveVolumes ? try await hasData(client) : false
    guard needsMoves, try await client.supports(.batches) else {
      if needsMoves { try await moveOneByOne(client) }
      try await change.make(.drain(node: node), interrupted: interrupted) { goal(at: $0.index) }
      return
    }
    let watch = BatchWatch(client: client, isSilent: cluster.json, timeout: waiting.timeout)
    let end = try await watch.run(.evacuate(node: node), interrupted: interrupted)
    if let failure = end.failure { throw change.fail(failure, at: end.index) }
    try await change.finish(with: goal(at: end.index))
  }

  private func hasData(_ client: OperatorClient) async throws -> Bool {
    let status = try await client.status(isCurrent: true)
    return status.services.contains { $0.pin?.nodes.contains(node) == true }
      || status.moves?.contains { [$0.from, $0.to].contains(node) } == true
  }
}

struct Activate: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Lets a drained node take tasks again.",
    discussion: """
      Example:
        tercet node activate a
      """)

  @Argument(help: "The node's name.")
  var node: String

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    try await cluster.submit(
      .activate(node: node), with: client,
      saying: "\(node) takes tasks again; services are rebalanced after a while")
  }
}

struct Forget: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Forgets a permanently lost node and its cache.",
    discussion: """
      Until then, purges are kept for its cache. Refused while the node is up, or while no other node can \
      take one of its tasks or databases. If it returns, it registers again. Its manager is not removed: see \
      `tercet manager remove` and `tercet manager replace`.

      Example:
        tercet node forget d
      """)

  @Argument(help: "The node's name.")
  var node: String

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let reply = try await client.submit(.forget(node: node))
    cluster.show(
      reply, or: reply.outcome == .unchanged ? "no node is called \(node)" : "\(node) is forgotten")
  }
}
