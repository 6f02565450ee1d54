import APIDocuments
import Cluster
import StandardStreams

extension Stack {
  /// The stack as this cluster's network can run it. Warnings go to standard error.
  func fitted(to network: NetworkLookup) async throws -> Stack {
    if hasInternalNetworks, try await !network.isActive() {
      StandardError.line(
        "warning: containers on `internal` networks reach the outside; "
          + "run `tercet network enable`, then `tercet network join`")
    }
    let onHosts = withUDPOnHosts
    guard onHosts != self || services.contains(where: { !$0.template.nameServers.isEmpty }) else {
      return self
    }
    if let range = try await network.status().flatMap({ IPPrefix(ipv4Network: $0.range) }) {
      for warning in nameServerWarnings(range: range) { StandardError.line("warning: \(warning)") }
    }
    guard onHosts != self, try await !network.isActive() else { return self }
    StandardError.line(
      "warning: UDP ports are published only on the nodes that run a task; "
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
