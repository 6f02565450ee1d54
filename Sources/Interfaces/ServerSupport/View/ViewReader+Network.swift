import APIDocuments
import Cluster
import Manager

extension ViewReader {
  var network: NetworkStatus? {
    guard let network = state.network else { return nil }
    let judge = view.servingJudge()
    let nodes = network.nodes.map { name, pool in
      let report = freshReport(of: name)?.network
      var node = NetworkStatus.Node(
        name: name, subnet: "\(pool.subnet)", tasks: network.attachments.values.count { $0.node == name },
        reaches: report?.reached ?? [], error: report?.error?.encoded)
      if report?.isEncrypted == true { node.encrypted = true }
      node.mtu = report?.settings?.mtu
      node.dataPath = dataPath(of: name, judge)
      return node
    }
    var status = NetworkStatus(
      range: "\(network.range)", port: network.settings.port, mtu: network.settings.mtu,
      active: network.isActive,
      nodes: nodes, services: network.serviceAddresses.map { .init(name: "\($0)", address: "\($1)") },
      notJoined: state.servicesOutsideNetwork.map(\.description))
    if network.encryption != .off { status.encryption = network.encryption == .on ? .on : .preparing }
    return status
  }

  /// The reporting nodes with which the tunnel fails in either direction.
  package func brokenTunnels(of node: String) -> [String] {
    let members = state.network?.nodes.map { name, _ in name } ?? []
    guard members.contains(node) else { return [] }
    let reached = freshReport(of: node)?.network?.reached ?? []
    return members.filter { other in
      guard other != node, let report = freshReport(of: other)?.network else { return false }
      return !reached.contains(other) || !report.reached.contains(node)
    }
  }
}
