import Cluster

// Database connections through the tunnel. Postgres cannot listen on the gateway: that address may be missing at its
// start, and a new one would take a restart.

extension PacketFilter {
  /// Rejects the node's other containers at each gate.
  ///
  /// - Parameter destination: a condition that limits the rules to the database's servers.
  func databaseGates(where destination: String = "") -> [String] {
    plan.databaseGates.map { gate in
      let source = gate.clients.isEmpty ? "" : "ip saddr != \(list(gate.clients)) "
      // With br_netfilter, a TCP reset would skip NAT, and the client would ignore it for its source address.
      return "iifname \(bridge) \(source)\(destination)tcp dport \(gate.port) ct state new reject"
    }
  }

  /// Where a container can name another node's server.
  var remoteDatabaseGates: [String] {
    let addresses =
      topology.peers.map(\.subnet.gateway.description) + (topology.isOverIPv6 ? [] : otherAddresses)
    return addresses.isEmpty ? [] : databaseGates(where: "ip daddr \(list(addresses)) ")
  }

  var databaseTranslation: [String] {
    guard !plan.databasePorts.isEmpty else { return [] }
    let ports = "tcp dport \(list(plan.databasePorts))"
    // Between IPv6 nodes, this is the only IPv4 address of Postgres.
    let server = topology.isOverIPv6 ? "127.0.0.1" : topology.local.address
    let arriving = "iifname \(tunnel) ip daddr \(gateway) \(ports) dnat ip to \(server)"
    guard plan.confinesTraffic, !topology.isOverIPv6 else { return [arriving] }
    // For containers that name the nodes, and not the database's service.
    return [arriving]
      + topology.peers.map {
        "iifname \(bridge) ip daddr \($0.address) \(ports) dnat ip to \($0.subnet.gateway)"
      }
  }
}
