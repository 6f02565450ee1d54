/// Tries the connections that a new node will need, before anything is installed on it.
struct PortCheck {
  /// A machine at the other end.
  struct Peer {
    var name: String
    /// Nil if no script can run there.
    var shell: MachineShell?
    /// The new machine's ports that it connects to, such as `7444/tcp`.
    var inbound: [String]
    var address: String
    /// Its own ports that the new machine connects to.
    var outbound: [String]
    var runsTasks = false
  }

  let machine: MachineShell
  let addresses: AddressChoice.Addresses
  let runsTasks: Bool
  let peers: [Peer]

  static let operators = "\(DaemonConfigurationText.operatorsPort)/tcp"
  static let nodePorts = [operators, "\(DaemonConfigurationText.peersPort)/tcp"]

  /// Ports that a machine does not let another one reach.
  private struct Closure {
    var text: String
    var ports: [String]
    /// Nil for the new machine.
    var owner: Peer?
  }

  /// Returns whether this machine needs ssh to reach the node's operator port.
  ///
  /// - Throws: `CommandFailure` with the ports that are taken or closed.
  func run() async throws -> Bool {
    let own = Self.nodePorts + ["\(DaemonConfigurationText.zoneEndpointPort)/tcp"]
    let ports = Set(own + peers.flatMap(\.inbound)).sorted()
    let taken = Facts(
      try await machine.change(.listen, "opening ports", [addresses.bound] + ports)
    )
    .all("taken")
    guard taken.isEmpty else {
      try await machine.change(.stopListening, "closing ports")
      throw CommandFailure(
        .error,
        "\(machine.name): another program uses port \(taken.joined(separator: ", ")); `ss -tulpn` names it. Nothing was changed"
      )
    }
    var closures: [Closure] = []
    let needsSSH = try await !closed([Self.operators], at: addresses.advertised, from: .local).isEmpty
    if needsSSH,
      try await machine.ssh?.forwards(to: addresses.bound, port: DaemonConfigurationText.operatorsPort)
        != true
    {
      let text = "its port \(Self.operators) is closed to this machine, and its sshd allows no TCP forwarding"
      closures.append(Closure(text: text, ports: [Self.operators]))
    }
    closures += try await closuresBetweenNodes()
    try await machine.change(.stopListening, "closing ports")
    guard closures.isEmpty else { throw CommandFailure(.error, refusal(closures)) }
    return needsSSH
  }

  private func closed(_ ports: [String], at address: String, from shell: MachineShell?) async throws
    -> [String]
  {
    guard let shell else { return [] }
    return Facts(try await shell.run(.probe, "trying ports", [address] + ports, asRoot: false))
      .all("closed")
  }

  private func closuresBetweenNodes() async throws -> [Closure] {
    var found: [Closure] = []
    for peer in peers {
      let ports = try await closed(peer.inbound, at: addresses.advertised, from: peer.shell)
      found.append(
        Closure(text: "its port \(ports.joined(separator: ", ")) is closed to \(peer.name)", ports: ports))
    }
    // Afterwards, because the listener does not stay.
    for peer in peers {
      let ports = try await closed(peer.outbound, at: peer.address, from: machine)
      let text = "port \(ports.joined(separator: ", ")) of \(peer.name) (\(peer.address)) is closed to it"
      found.append(Closure(text: text, ports: ports, owner: peer))
    }
    return found.filter { !$0.ports.isEmpty }
  }

  private func refusal(_ closures: [Closure]) -> String {
    let rules = Dictionary(grouping: closures, by: \.owner?.name).compactMap { name, own -> String? in
      let shell: MachineShell? = name == nil ? machine : own[0].owner?.shell
      let hasTasks = own[0].owner?.runsTasks ?? runsTasks
      return HostFirewall(
        named: shell?.firewall, hasDocker: hasTasks, hasTunnel: hasTasks, others: own.flatMap(\.ports))?
        .advice(for: name ?? machine.name)
    }
    let hidden =
      !PublishedPortProbe.isPublic(addresses.advertised)
      && peers.contains { PublishedPortProbe.isPublic($0.address) }
    let summary =
      "\(machine.name): \(closures.map(\.text).joined(separator: "; ")). Allow that in the firewalls, or name another "
      + "--address than \(addresses.advertised)\(hidden ? ", such as its public one" : ""). Nothing was changed"
    return ([summary] + rules.sorted()).joined(separator: "\n\n")
  }
}
