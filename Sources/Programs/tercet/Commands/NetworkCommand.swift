import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Support

struct NetworkCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "network",
    abstract: "Manages the cluster network, on which services reach each other by name.",
    discussion: """
      Examples:
        tercet network enable
        tercet network ls
      """,
    subcommands: [List.self, Enable.self, Join.self, Encrypt.self, Disable.self], defaultSubcommand: List.self
  )

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Shows the nodes' subnets and the service addresses.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      guard let network = status.network else {
        throw CommandFailure(.error, "the cluster network is not enabled; run `tercet network enable`")
      }
      cluster.show(network, or: network.text)
    }
  }

  struct Enable: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "enable",
      abstract: "Sets the network up on all nodes and checks the tunnels between them.",
      discussion: """
        A new network uses WireGuard; see `tercet network encrypt`.

        Running tasks are not touched: `tercet network join` moves them. Settings that are not given keep their \
        value. The range and the port can be changed until the first task has an address, and the MTU at any time.

        Example:
          tercet network enable --range 10.200.0.0/16
        """)

    @Option(
      help: "A private IPv4 range from /12 to /18 that no node uses. (default: \(NetworkSettings().range))")
    var range: String?
    @Option(help: "The UDP port of the tunnel between the nodes. (default: \(NetworkSettings().port))")
    var port: Int?
    @Option(
      help: "The MTU of the tunnel: 50 less than that between the nodes. (default: \(NetworkSettings().mtu))")
    var mtu: Int?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if let error = settings(from: NetworkSettings()).error { throw ValidationError(error) }
    }

    private func settings(from old: NetworkSettings) -> NetworkSettings {
      NetworkSettings(range: range ?? old.range, port: port ?? old.port, mtu: mtu ?? old.mtu)
    }

    func run(with client: OperatorClient) async throws {
      let old = try await client.status(isCurrent: true).network
        .map { NetworkSettings(range: $0.range, port: $0.port, mtu: $0.mtu) }
      _ = try await client.submit(.enableNetwork(settings(from: old ?? NetworkSettings())))
      Interrupt.announce("the nodes continue setting the network up; see `tercet network ls`")
      let network = try await Self.waitUntilActive(
        client, limit: waiting.timeout, detach: waiting.detach, isSilent: cluster.json)
      cluster.show(network, or: network.text)
    }

    static func waitUntilActive(_ client: OperatorClient, limit: TimeLimit, detach: Bool, isSilent: Bool)
      async throws -> NetworkStatus
    {
      var display = ProgressDisplay(isSilent: isSilent)
      var lastWithoutError = ContinuousClock.now
      let active = try await waitFor(every: .milliseconds(200), within: limit.duration) {
        () -> NetworkStatus? in
        guard let network = try await client.status(isCurrent: true).network else {
          throw CommandFailure(.error, "the cluster network was disabled meanwhile")
        }
        let isApplied = network.nodes.allSatisfy { $0.mtu ?? network.mtu == network.mtu }
        if network.active && isApplied || detach { return network }
        let errors = network.nodes.compactMap { node in node.error.map { "node \(node.name): \($0)" } }
        display.show(
          network.nodes.map {
            .init(
              name: $0.name,
              text: $0.error ?? "reaches \($0.reaches.count) of \(network.nodes.count - 1) nodes")
          })
        if errors.isEmpty, !network.nodes.isEmpty { lastWithoutError = .now }
        // Nodes try again at least every 10 s: an error may be one that the operator has just corrected.
        guard ContinuousClock.now - lastWithoutError < .seconds(12) else {
          let reasons = errors.isEmpty ? ["no node has `docker` and `haproxy` in its tercetd.yaml"] : errors
          throw CommandFailure(
            .error, (["the cluster network is not active"] + reasons).joined(separator: "\n"))
        }
        return nil
      }
      guard let active else {
        throw CommandFailure(.unfinished, "not active within \(limit); see `tercet status`")
      }
      return active
    }
  }

  struct Join: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "join",
      abstract: "Moves running tasks to the network by a rolling replacement.",
      discussion: """
        Each service follows its update_config. Tasks are replaced up to twice: first by ones that are on both \
        their old node-local networks and the cluster network, then by ones on the cluster network alone. With \
        --detach one round is started; run the command again until `tercet network ls` names no service.
        """)

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var names = try await notJoined(client)
      // One more than the two, for a service that was in the middle of an update.
      for _ in 0..<3 {
        try await Change(client: client, cluster: cluster, waiting: waiting).make(
          .joinNetwork, interrupted: "this round continues; run `tercet network join` again afterwards"
        ) { ServicesGoal(index: $0.index, names: names) }
        names = try await notJoined(client)
        if names.isEmpty || waiting.detach { return }
      }
      throw CommandFailure(
        .unfinished,
        "\(names.joined(separator: ", ")) still share a network with a running job; run the command again when it has ended"
      )
    }

    private func notJoined(_ client: OperatorClient) async throws -> [String] {
      try await client.status(isCurrent: true).network?.notJoined ?? []
    }
  }

  struct Disable: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "disable",
      abstract: "Removes the network from all nodes. Refused while a task has an address on it.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await cluster.submit(.disableNetwork, with: client, saying: "the cluster network is disabled")
    }
  }
}
