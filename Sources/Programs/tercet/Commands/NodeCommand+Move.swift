import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Support

extension NodeCommand {
  struct Move: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "move",
      abstract: "Moves this node, a manager or a worker, to another IP address.",
      discussion: """
        Run it as root on the node, once an interface has the new address. It replaces the old address in tercetd.yaml, \
        restarts tercetd, and waits until the cluster reaches the node there and its certificate is renewed. \
        It is safe to repeat.

        Example:
          tercet node move 10.0.1.21
        """)

    @Argument(help: "The new address.")
    var address: String

    @Option(help: ArgumentHelp("Where the configuration and the certificates are.", valueName: "path"))
    var directory = NodeOptions.usualDirectory

    @Option(help: ArgumentHelp("How long to wait for the cluster.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(120), description: "2m")

    @Flag(help: "Print JSON.")
    var json = false

    /// Property names are the JSON keys.
    private struct Report: Encodable {
      let name: String
      let address: String
      /// Whether the node has started; false if tercetd has yet to be restarted.
      let started: Bool
    }

    func validate() throws {
      guard IPPrefix(address)?.isRoutableHost == true, IPAddress(address) != nil else {
        throw ValidationError("the address must be an IP address such as 10.0.1.21")
      }
    }

    @concurrent
    func run() async throws {
      let node = try NodeFiles(directory: directory)
      let new = NodeOptions.canonical(address) ?? address
      try check(new, node)
      let clients = try node.clients(movingTo: new)
      try await node.isWorker ? announce(new, clients) : checkCluster(new, node, clients)
      let former = node.formerAddresses(movingTo: new)
      try NodeFiles.replace(former, with: new, inFile: node.path)
      let home = OperatorHome.find(nil)
      if (try? home.read())?.cluster == node.cluster {
        try NodeFiles.replace(former, with: new, inFile: home.path + "/operator.yaml")
      }
      let started = try await NodeOptions.systemctl(["restart"], directory: directory)
      if started {
        try await awaitCluster(clients, node.name, at: new)
        try await awaitCertificate(node, for: new)
      }
      let text =
        started
        ? "\(node.name) is at \(new). Change the address where Tercet does not manage it: in firewalls, load balancers, "
          + "Varnish, a database's `clients`, and other nodes' `zoneEndpoint.allow`."
        : "\(node.path) has the address \(new). Restart tercetd to complete the move."
      Terminal.standardOutput.line(
        json ? JSON.text(Report(name: node.name, address: new, started: started)) : text)
      Foundation.exit(0)
    }

    private func check(_ new: String, _ node: NodeFiles) throws {
      guard new.contains(":") == node.address.contains(":") else {
        throw refusal("all nodes use one IP version, and this one has \(node.address)")
      }
      if let bound = node.bindAddress {
        guard !LocalAddress.isOwn(bound) else { return }
        throw refusal("this machine no longer has \(bound); correct bindAddress and listen in \(node.path)")
      }
      guard LocalAddress.isOwn(new), !LocalAddress.isTercets(new) else {
        let list = LocalAddress.candidates(ofVersion: new).joined(separator: ", ")
        throw refusal(
          "\(new) is not among this machine's addresses (\(list)); configure it on an interface first")
      }
    }

    private func refusal(_ reason: String) -> CommandFailure {
      CommandFailure(.error, "nothing was changed: \(reason)")
    }

    /// The managers record a worker's new address, or tell why not.
    private func announce(_ new: String, _ clients: [OperatorClient]) async throws {
      var failures: [ClientError] = []
      for client in clients {
        do throws(ClientError) {
          _ = try await client.renewCertificate(address: new)
          return
        } catch {
          failures.append(error)
        }
      }
      let reasons = failures.map(\.description).joined(separator: "\n")
      throw CommandFailure(
        failures.first.map { CommandFailure($0).code } ?? .error, "nothing was changed: \(reasons)")
    }

    /// A manager also moves while no other answers: the quorum may depend on it.
    private func checkCluster(_ new: String, _ node: NodeFiles, _ clients: [OperatorClient]) async throws {
      for client in clients {
        guard let status = try? await client.status(), status.isCurrent else { continue }
        if let other = status.nodes.first(where: { $0.address == new && $0.name != node.name }) {
          throw refusal("node \(other.name) has the address \(new); move it first")
        }
        if let refusal = await client.levelRefusal() { throw refusal }
        guard status.managers.allSatisfy({ !$0.isJoining }) else {
          throw refusal("a manager is joining; wait for that or cancel it: see `tercet manager ls`")
        }
        return
      }
    }

    /// tercetd renews the certificate once it has caught up with the log, if that holds the authority's key.
    private func awaitCertificate(_ node: NodeFiles, for new: String) async throws {
      let isRenewed = try await waitUntil(every: .milliseconds(250), within: .seconds(10)) {
        node.isCertified(for: new)
      }
      guard !isRenewed else { return }
      StandardError.line(
        "tercet: warning: the certificate of \(node.name) is still for another address; see `journalctl -u tercetd`, "
          + "and if the managers lack the authority's key, renew manager.pem and postgres.pem with "
          + "`tercet authority renew FILE --address \(new) --authority DIRECTORY`")
    }

    /// A node that only sends is half connected, so it also has to apply the entry with its address.
    private func awaitCluster(_ clients: [OperatorClient], _ name: String, at new: String) async throws {
      var index: UInt64?
      var brokenTunnels: [String] = []
      let hasMoved = try await waitUntil(every: .milliseconds(250), within: timeout.duration) {
        for client in clients {
          guard let membership = try? await client.membership(), membership.address == new else { continue }
          index = index ?? membership.appliedIndex
          let isConnected = membership.isMember && membership.reportedIndex ?? 0 >= index ?? .max
          brokenTunnels = isConnected ? membership.brokenTunnels ?? [] : []
          return isConnected && brokenTunnels.isEmpty
        }
        return false
      }
      guard brokenTunnels.isEmpty else {
        throw CommandFailure(
          .unfinished,
          "\(name) is at \(new), but its tunnel to \(brokenTunnels.joined(separator: ", ")) does not work after "
            + "\(timeout); allow the tunnel's UDP port for the new address, and see `tercet doctor`")
      }
      guard hasMoved else {
        throw CommandFailure(
          .unfinished,
          "tercetd runs at \(new), but the cluster has not reached \(name) there within \(timeout); allow TCP ports 7443 "
            + "and 7444 between this address and the managers, in both directions, and see `journalctl -u tercetd`"
        )
      }
    }
  }
}
