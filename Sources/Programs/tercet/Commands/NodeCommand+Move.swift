import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Support

extension NodeCommand {
  struct Move: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Moves this node, a manager or a worker, to another IP address.",
      discussion: """
        Run it as root on the node, once an interface has the new address. It replaces the old address in tercetd.yaml, \
        restarts tercetd, and waits until the cluster reaches the node there. It is safe to repeat.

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
      /// False if tercetd has yet to be restarted.
      let started: Bool
    }

    func validate() throws {
      guard IPPrefix(address)?.isRoutableHost == true, IPAddress(address) != nil else {
        throw ValidationError("the address must be an IP address such as 10.0.1.21")
      }
    }

    @concurrent
    func run() async throws {
      let (node, new) = (try NodeFiles(directory: directory), NodeOptions.canonical(address) ?? address)
      try check(new, node)
      let client = try node.client(movingTo: new)
      if node.isWorker {
        do throws(ClientError) {
          _ = try await client.renewCertificate(address: new)
        } catch {
          throw CommandFailure(CommandFailure(error).code, "nothing was changed: \(error)")
        }
      }
      let former = node.formerAddresses(movingTo: new)
      try NodeFiles.replace(former, with: new, inFile: node.path)
      let home = OperatorHome.find(nil, environment: ProcessInfo.processInfo.environment)
      if (try? home.read())?.cluster == node.cluster {
        try NodeFiles.replace(former, with: new, inFile: home.path + "/operator.yaml")
      }
      let started = try await NodeOptions.systemctl(["restart"], directory: directory)
      if started { try await awaitCluster(client, node.name, at: new) }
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
      func refusal(_ reason: String) -> CommandFailure {
        CommandFailure(.error, "nothing was changed: \(reason)")
      }
      guard new.contains(":") == node.address.contains(":") else {
        throw refusal("all nodes use one IP version, and this one has \(node.address)")
      }
      guard LocalAddress.isOwn(new), !LocalAddress.isTercets(new) else {
        let list = LocalAddress.candidates(ofVersion: new).joined(separator: ", ")
        throw refusal(
          "\(new) is not among this machine's addresses (\(list)); configure it on an interface first")
      }
      if let other = node.managers.first(where: { $0.address == new && $0.name != node.name }) {
        throw refusal("manager \(other.name) has the address \(new); move it first")
      }
    }

    /// A node that only sends is half connected, so it also has to apply the entry with its address.
    private func awaitCluster(_ client: OperatorClient, _ name: String, at new: String) async throws {
      var index: UInt64?
      let hasMoved = try await waitUntil(every: .milliseconds(250), within: timeout.duration) {
        guard let membership = try? await client.membership(), membership.address == new else { return false }
        index = index ?? membership.appliedIndex
        return membership.isMember && membership.reportedIndex ?? 0 >= index ?? .max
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
