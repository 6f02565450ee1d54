import APIClient
import APIDocuments
import ArgumentParser
import Support

extension NetworkCommand {
  struct Encrypt: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "encrypt",
      abstract: "Carries the traffic between nodes over WireGuard, as a new cluster does.",
      discussion: """
        Each node needs wireguard-tools, and wireguard-go if its kernel lacks WireGuard. The nodes switch together once \
        all have made a key; packets are lost for about a second, and database sessions between nodes are closed once.

        Examples:
          tercet network encrypt
          tercet network encrypt --off
        """)

    @Flag(help: "Use VXLAN, which is not encrypted.")
    var off = false

    @Option(help: ArgumentHelp("How long to wait for the nodes.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(60), description: "1m")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      Interrupt.announce("the nodes continue; see `tercet network ls`")
      let network = try await Self.change(to: !off, client, timeout: timeout)
      cluster.show(network, or: network.text)
    }

    /// Returns when all nodes have switched.
    static func change(to isOn: Bool, _ client: OperatorClient, timeout: TimeLimit) async throws
      -> NetworkStatus
    {
      _ = try await client.submit(.encryptNetwork(isOn))
      var problems: [String] = []
      let changed = try await waitFor(every: .milliseconds(200), within: timeout.duration) {
        () -> NetworkStatus? in
        let status = try await client.status(isCurrent: true)
        guard let network = status.network else {
          throw CommandFailure(.error, "the cluster network was disabled")
        }
        let ready = status.nodes.filter { $0.health == .ready }.map(\.name)
        let nodes = network.nodes.filter { ready.contains($0.name) }
        let isDone = nodes.allSatisfy { node in
          (node.encrypted == true) == isOn
            && nodes.allSatisfy { $0.name == node.name || node.reaches.contains($0.name) }
        }
        problems = status.problems
        return isDone && network.encryption != .preparing ? network : nil
      }
      guard let changed else {
        let lines = ["not finished within \(timeout); the nodes continue"] + problems
        throw CommandFailure(.unfinished, lines.joined(separator: "\n  "))
      }
      return changed
    }
  }
}
