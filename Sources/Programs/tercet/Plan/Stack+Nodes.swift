import APIClient
import APIDocuments
import Cluster
import StackFile

extension Stack {
  /// Names what the stack needs from the nodes, and they lack.
  func warnings(onNodesOf client: OperatorClient) async -> [DeployWarning] {
    guard ingress != nil || !ProgramNeed.all(of: self, inZone: nil).isEmpty,
      let list = try? await client.nodes()
    else { return [] }
    let link = ingressWarning(among: list.nodes.filter(\.runsContainers).map(\.address))
    let programs = await programWarnings(list, client).map { DeployWarning(.nodeNotReady, $0) }
    return programs + (link.map { [DeployWarning(.limitedFailover, $0)] } ?? [])
  }

  /// A rented server can configure any address, and then looks healthy while its provider sends it nothing. Nodes with
  /// private addresses may have a public link that the cluster does not know, and an `interface` names one.
  ///
  /// - Parameter nodes: the addresses of the nodes with containers.
  func ingressWarning(among nodes: [String]) -> String? {
    guard let ingress, ingress.interface == nil, nodes.count > 1,
      !services.contains(where: { $0.job?.runsAfterIngressMove == true })
    else { return nil }
    let exposed = nodes.filter { PublishedPortProbe.isPublic($0) }.compactMap { IPAddress($0) }
    for address in ingress.interfaceAddresses {
      guard let node = exposed.first(where: { $0.isIPv6 == address.isIPv6 && !address.contains($0) }) else {
        continue
      }
      return
        "the node at \(node) is outside the network of the ingress \(address), so visitors may not follow a "
        + "move; add a provider's job (the manual's providers.md), or name the nodes' common link in `interface`"
    }
    return nil
  }

  /// A node that does not answer is left out.
  private func programWarnings(_ list: NodeList, _ client: OperatorClient) async -> [String] {
    await withTaskGroup(of: [String].self) { group in
      for node in list.nodes where node.health == .ready {
        guard let endpoint = client.nodes.first(where: { $0.name == node.name }) else { continue }
        let needs = ProgramNeed.all(of: self, inZone: node.zone)
        if needs.isEmpty { continue }
        group.addTask {
          let inspection = try? await client.inspect(endpoint, probes: false, programs: true)
          return (inspection?.shortfalls(for: needs) ?? []).map { "\($0.message); \($0.remedy)" }
        }
      }
      return await group.reduce([String](), +).sorted()
    }
  }
}

extension StackFile.Contents {
  /// Refuses a Traefik that would answer 404 whenever a backend's task is on another node.
  func checkTraefik(onNodesOf client: OperatorClient) async throws {
    guard !servicesHiddenFromTraefik.isEmpty,
      try await client.nodes().nodes.count(where: \.runsContainers) > 1
    else { return }
    throw CommandFailure(
      .error,
      "nothing was changed: Traefik's Docker provider would not find the tasks of "
        + "\(servicesHiddenFromTraefik.joined(separator: ", ")) on other nodes; use its Swarm provider and "
        + "move their labels to `deploy.labels`, or give Traefik and those services the same constraint "
        + "`node.hostname == NODE`")
  }
}
