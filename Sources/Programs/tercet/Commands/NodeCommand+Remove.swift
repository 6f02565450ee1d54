import APIClient
import APIDocuments
import ArgumentParser
import Support

extension NodeCommand {
  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove",
      abstract: "Removes a worker: drains it, revokes its certificate and forgets it.",
      discussion: """
        A lost worker is not waited for; should it return, it stops its containers. For a manager, see `tercet manager \
        remove`.

        Example:
          tercet node remove w1
        """)

    @Argument(help: "The worker's name.", completion: .names(.node))
    var node: String

    @Flag(help: "Revoke it at once, without a drain, as for a compromised machine.")
    var force = false

    @Option(help: ArgumentHelp("How long to wait for the drain.", valueName: "time"))
    var timeout = TimeLimit.tenMinutes

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status(isCurrent: true)
      guard !status.managers.contains(where: { $0.name == node }) else {
        throw CommandFailure(.error, "\(node) is a manager; see `tercet manager remove`")
      }
      let known = status.nodes.first { $0.name == node }
      if known?.health == .ready, !force {
        let tasks = await InterruptedTask.announce(on: node, client)
        let index = try await client.submit(.drain(node: node)).index
        _ = try await Waiting(client: client, options: .until(timeout), isSilent: cluster.json)
          .wait(
            for: DrainGoal(
              index: index, node: node, managers: status.managers.map(\.name), interrupted: tasks))
      }
      _ = try await client.submit(.removeWorker(node))
      let deadline = ContinuousClock.now + .seconds(30)
      let reply = try await waitFor(every: .milliseconds(300)) { () -> IntentReply? in
        do throws(ClientError) {
          return try await forget(client, isLast: ContinuousClock.now >= deadline)
        } catch {
          throw CommandFailure(
            .unfinished,
            "\(node) is revoked, but not forgotten: \(error); run `tercet node forget \(node)` later")
        }
      }
      cluster.show(reply, or: "\(node) is removed; stop its tercetd")
    }

    /// The reply, or nil while the node is not lost yet, or still has tasks. Refusals would fill the log.
    private func forget(_ client: OperatorClient, isLast: Bool) async throws(ClientError) -> IntentReply? {
      let seen = try await client.nodes().nodes.first { $0.name == node }
      let services = try await client.services().services
      let isBusy = services.contains {
        $0.job == nil && !$0.converged && $0.tasks.contains { $0.node == node }
      }
      guard isLast || seen?.health != .ready && !isBusy else { return nil }
      return try await client.submit(.forget(node: node))
    }
  }
}
