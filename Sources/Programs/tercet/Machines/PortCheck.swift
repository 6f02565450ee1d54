/// Tries the connections that a new node will need, before anything is installed on it.
struct PortCheck {
  /// A machine at the other end.
  struct Peer {
    var name: String
    /// Nil if no script can run there.
    var shell: MachineShell?
    /// The new machine's ports that it connects to, such as `7444/tcp`.
    var inbound: [String]
    var address = ""
    /// Its own ports that the new machine connects to.
    var outbound: [String] = []
  }

  let machine: MachineShell
  let address: String
  let peers: [Peer]

  static let operators = "\(DaemonConfigurationText.operatorsPort)/tcp"
  static let nodePorts = [operators, "\(DaemonConfigurationText.peersPort)/tcp"]

  /// - Throws: `CommandFailure` with the ports that are taken or closed.
  func run() async throws {
    let own = Self.nodePorts + ["\(DaemonConfigurationText.zoneEndpointPort)/tcp"]
    let ports = Set(own + peers.flatMap(\.inbound)).sorted()
    let taken = Facts(try await machine.change(MachineScripts.listen, "opening ports", [address] + ports))
      .all("taken")
    let closed = taken.isEmpty ? try await closedPaths() : []
    try await machine.change(MachineScripts.stopListening, "closing ports")
    guard taken.isEmpty else {
      throw CommandFailure(
        .error,
        "\(machine.name): another program uses port \(taken.joined(separator: ", ")); `ss -tulpn` names it. Nothing was changed"
      )
    }
    guard closed.isEmpty else {
      throw CommandFailure(
        .error,
        "\(machine.name): \(closed.joined(separator: "; ")). Allow that in the firewalls, or name another --address than "
          + "\(address). Nothing was changed")
    }
  }

  private func closedPaths() async throws -> [String] {
    func closed(_ ports: [String], at address: String, from shell: MachineShell?) async throws -> String? {
      guard let shell, !ports.isEmpty else { return nil }
      let output = try await shell.run(MachineScripts.probe, "trying ports", [address] + ports, asRoot: false)
      let found = Facts(output).all("closed")
      return found.isEmpty ? nil : found.joined(separator: ", ")
    }
    var paths: [String] = []
    for peer in peers {
      if let ports = try await closed(peer.inbound, at: address, from: peer.shell) {
        paths.append("its port \(ports) is closed to \(peer.name)")
      }
    }
    // Afterwards, because the listener does not stay.
    for peer in peers {
      if let ports = try await closed(peer.outbound, at: peer.address, from: machine) {
        paths.append("port \(ports) of \(peer.name) is closed to it")
      }
    }
    return paths
  }
}
