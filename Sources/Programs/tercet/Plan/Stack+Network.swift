import APIClient
import APIDocuments
import Cluster
import StandardStreams

extension Stack {
  /// The stack as this cluster's network can run it. Warnings go to standard error.
  func fitted(toNetworkOf client: OperatorClient) async throws -> Stack {
    try await fittingInternalNetworks(client).fittingPortsAndNameServers(client)
  }

  private func fittingInternalNetworks(_ client: OperatorClient) async throws -> Stack {
    guard hasInternalNetworks else { return self }
    let warning = "warning: containers on `internal` networks reach the outside; "
    guard try await client.nodes()?.featureLevel ?? 0 >= FeatureLevel.isolatesNetworks.rawValue else {
      StandardError.line(warning + "upgrade the managers and deploy again")
      return withoutInternalNetworks
    }
    if try await client.status(isCurrent: true).network?.active != true {
      StandardError.line(warning + "run `tercet network enable`, then `tercet network join`")
    }
    return self
  }

  private func fittingPortsAndNameServers(_ client: OperatorClient) async throws -> Stack {
    let onHosts = withUDPOnHosts
    guard onHosts != self || services.contains(where: { !$0.template.nameServers.isEmpty }) else {
      return self
    }
    let network = try await client.status(isCurrent: true).network
    if let range = network.flatMap({ IPPrefix(ipv4Network: $0.range) }) {
      for warning in nameServerWarnings(range: range) { StandardError.line("warning: \(warning)") }
    }
    guard onHosts != self else { return self }
    let level = try await client.nodes()?.featureLevel ?? 0
    let isUpgraded = level >= FeatureLevel.balancesUDP.rawValue
    if isUpgraded, network?.active == true { return self }
    StandardError.line(
      "warning: UDP ports are published only on the nodes that run a task; "
        + (isUpgraded ? "run `tercet network enable`" : "upgrade the managers") + " and deploy again")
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
