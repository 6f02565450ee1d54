import APIClient
import APIDocuments
import ArgumentParser

struct Drain: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Moves all work off a node, for a planned reboot.",
    discussion: """
      Tasks move start-first, databases switch over, and another manager becomes the leader. Waits until \
      that is done and running jobs have ended. Exit code 4 if no other node can take a task or a database.

      Example:
        tercet drain a && ssh a reboot
        tercet activate a                 # when it is back
      """)

  @Argument(help: "The node's name.")
  var node: String

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    try await Change(client: client, cluster: cluster, waiting: waiting).make(
      .drain(node: node),
      interrupted: "\(node) is still draining; `tercet activate \(node)` takes it back"
    ) { DrainGoal(index: $0.index, node: node, managers: client.managers.map(\.name)) }
  }
}

struct Activate: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Lets a drained node take tasks again.",
    discussion: """
      Example:
        tercet activate a
      """)

  @Argument(help: "The node's name.")
  var node: String

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let reply = try await client.submit(.activate(node: node))
    Terminal.standardOutput.line(
      cluster.json ? JSON.text(reply) : "\(node) takes tasks again; services are rebalanced after a while")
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
        tercet forget d
      """)

  @Argument(help: "The node's name.")
  var node: String

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let reply = try await client.submit(.forget(node: node))
    Terminal.standardOutput.line(
      cluster.json
        ? JSON.text(reply)
        : reply.outcome == .unchanged ? "no node is called \(node)" : "\(node) is forgotten")
  }
}
