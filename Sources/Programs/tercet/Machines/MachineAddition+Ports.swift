import APIClient
import APIDocuments
import Cluster

extension MachineAddition {
  /// The shell is nil if this operator cannot log in there. Its part of the checks is then left out.
  typealias Manager = (node: ClusterStatus.Node, shell: MachineShell?)

  static func managers(
    of status: ClusterStatus?, _ known: KnownMachines, like destination: String, _ sshOptions: [String]
  ) async -> [Manager] {
    let user = destination.firstMatch(of: #/^(?:ssh://)?([^@/]+)@/#).map { String($0.1) } ?? "root"
    var managers: [Manager] = []
    for node in status?.nodes ?? [] where node.isWorker != true && node.health == .ready {
      // This command's options are for its own machine, and for others only in the absence of better ones.
      let fallback = known.nodes[node.name] == nil ? sshOptions : []
      let login = try? await known.connect(
        to: node.name, at: node.address, of: status?.cluster ?? "", user: user, options: fallback)
      managers.append((node, login?.shell))
    }
    return managers
  }

  func peers(_ managers: [Manager]) async throws -> [PortCheck.Peer] {
    var databasePorts: [String: Int] = [:]
    for stack in Set((status?.databases ?? []).map(\.stack)) {
      for database in try await client?.stack(named: stack)?.databases ?? [] {
        databasePorts[database.name] = database.port
      }
    }
    return managers.map { node, shell -> PortCheck.Peer in
      var peer = PortCheck.Peer(
        name: node.name, shell: shell, inbound: PortCheck.nodePorts, address: node.address,
        outbound: PortCheck.nodePorts)
      peer.runsTasks = status?.network?.nodes.contains { $0.name == node.name } == true
      if runsTasks, peer.runsTasks, let network = status?.network {
        peer.inbound.append("\(network.port)/udp")
      }
      for database in status?.databases ?? []
      where database.primary == node.name && database.writable && runsTasks {
        guard let port = databasePorts[database.name] else { continue }
        peer.outbound.append("\(port)/tcp")
        if runsDatabases, database.zones.contains(options.zone) { peer.inbound.append("\(port)/tcp") }
      }
      return peer
    }
  }
}
