import APIDocuments
import Cluster
import StackFile

extension Stack {
  /// The stack as this cluster's network can run it. Warnings go to standard error.
  func fitted(to network: NetworkLookup) async throws -> Stack {
    let stack = try await withUDP(fittedTo: network)
    guard !databases.isEmpty, try await !network.tellsContainersApart() else { return stack }
    return stack.withoutClientScopes
  }

  private func withUDP(fittedTo network: NetworkLookup) async throws -> Stack {
    let onHosts = withUDPOnHosts
    guard onHosts != self || services.contains(where: { !$0.template.nameServers.isEmpty }) else {
      return self
    }
    if let range = try await network.status().flatMap({ IPPrefix(ipv4Network: $0.range) }) {
      for warning in nameServerWarnings(range: range) { StandardError.warn(.failsVisibly, warning) }
    }
    guard onHosts != self, try await !network.isActive() else { return self }
    StandardError.warn(
      .narrowerReach,
      "UDP ports are published only on the nodes that run a task; "
        + "run `tercet network enable` and deploy again")
    return onHosts
  }

  private func nameServerWarnings(range: IPPrefix) -> [String] {
    services.flatMap { service in
      service.template.nameServers.compactMap { IPAddress(ipv4: $0) }.filter(range.contains).map { server in
        "service \(service.name): the `dns` server \(server) is inside the cluster network \(range), so queries "
          + "do not leave the cluster; name another server, or give the cluster network another `--range`"
      }
    }
  }
}

extension StackFile.Contents {
  /// Refuses networks whose protection this cluster's network cannot give.
  func checkNetworks(in network: NetworkLookup) async throws {
    if stack.hasInternalNetworks, try await !network.isActive() {
      throw CommandFailure(
        .error,
        "nothing was changed: containers on `internal` networks would reach the outside; "
          + "run `tercet network enable` first, or remove `internal`")
    }
    // Without the cluster network, no traffic of a stack's network leaves its node.
    guard !encryptedNetworks.isEmpty, let status = try await network.status(), status.encryption != .on else {
      return
    }
    throw CommandFailure(
      .error,
      "nothing was changed: network \(encryptedNetworks.joined(separator: ", ")) asks for encryption, and the "
        + "cluster network has none; run `tercet network encrypt` first, or remove `encrypted` from `driver_opts`"
    )
  }
}
