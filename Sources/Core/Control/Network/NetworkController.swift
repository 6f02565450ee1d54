import Cluster

extension Controllers {
  /// Activates the cluster network once it works between all nodes, and releases addresses that no container has.
  mutating func decideNetwork(_ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let network = input.state.network else { return }
    let limit = settings.nodeLostAfter
    func report(of node: String) -> NetworkReport? { input.report(of: node, within: limit)?.network }
    let nodes = network.nodes.keys.filter { !input.state.isRemovedNode($0) }
    if network.encryption != .off {
      for node in nodes {
        guard let key = report(of: node)?.publicKey, key != network.publicKeys[node] else { continue }
        if network.publicKeys.values.contains(key) {
          pass.note(
            .networkKeyConflict,
            "node \(node) has another node's WireGuard key; delete wireguard.key in its data directory",
            node: node)
        } else if mayRecordChange(of: node, input, &pass) {
          pass.propose(.network(.publicKey(node: node, key)))
        }
      }
    }
    if network.encryption == .preparing {
      let waiting = nodes.filter { !network.publicKeys.has($0) }
      if waiting.isEmpty {
        pass.propose(.network(.startEncryption))
      } else {
        pass.note(
          .networkNotEncrypted,
          "the cluster network is not encrypted yet: waiting for \(waiting.joined(separator: ", ")); nodes need "
            + "wireguard-tools, and wireguard-go if their kernel lacks WireGuard")
      }
    }
    guard network.isActive else {
      let waiting = nodes.filter { node in
        guard let report = report(of: node), report.settings == network.settings, report.error == nil else {
          return true
        }
        return nodes.contains { $0 != node && !report.reached.contains($0) }
      }
      if nodes.isEmpty {
        pass.note(
          .networkNotActive,
          "the cluster network is not active: no node has `docker` and `haproxy` in its tercetd.yaml")
      } else if waiting.isEmpty {
        pass.propose(.network(.activate(network.settings)))
      } else {
        pass.note(
          .networkNotActive,
          "the cluster network is not active: waiting for " + FailureText(waiting.joined(separator: ", ")))
      }
      return
    }
    let unused = nodes.flatMap { node in
      (report(of: node)?.unused ?? []).filter {
        network.attachments[$0]?.node == node && !input.state.tasks.has($0)
      }
    }
    if !unused.isEmpty { pass.propose(.network(.release(unused))) }
  }
}
