import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Support

/// Carries `tercet machine add` out. It keeps no record of its steps: each one looks at the machine and the cluster.
struct MachineAddition {
  /// Property names are the JSON keys.
  struct Report: Encodable {
    var cluster: String
    var name: String
    var zone: String
    var address: String
    /// The role: `manager`, `witness` or `worker`.
    var role: String
    /// The value of `ClusterStatus.Redundancy.warning`.
    var warning: String?

    var text: String {
      "\(name) is a \(role) of cluster \(cluster) in zone \(zone), at \(address)."
        + (warning.map { "\n" + $0 } ?? "")
    }
  }

  let options: MachineCommand.Add
  let home: OperatorHome
  var known: KnownMachines
  /// The client, or nil until the cluster is founded.
  let client: OperatorClient?
  let status: ClusterStatus?
  let machine: MachineShell
  private(set) var survey: MachineSurvey
  /// The name of the node that the machine is or was.
  private let formerName: String?

  /// The machine still has the files of a node that has left the cluster.
  var isRemoved: Bool { status?.hasRemoved(survey) == true }
  private var isNode: Bool { survey.isConfigured && !isRemoved }
  var name: String {
    let chosen = isNode ? nil : options.replace ?? options.name
    return chosen ?? formerName ?? survey.hostName
  }
  var role: String { options.worker ? "worker" : options.witness ? "witness" : "manager" }
  var runsTasks: Bool { !options.witness }
  var runsDatabases: Bool { !options.witness && !options.worker }

  /// Connects to the cluster, if there is one, and to the machine.
  init(_ options: MachineCommand.Add) async throws {
    self.options = options
    home = OperatorHome.find(options.cluster.home)
    known = try KnownMachines.read(in: home)
    let hasCluster = home.hasOperator
    guard hasCluster || !options.worker else {
      throw CommandFailure(.error, "\(home.path) knows no cluster, and a worker cannot found one; see --home")
    }
    guard hasCluster || options.replace == nil else {
      throw CommandFailure(.error, "\(home.path) knows no cluster; see --home and `tercet login`")
    }
    let client = hasCluster ? try options.cluster.client() : nil
    // Only an admin gets the token, which is the last step.
    _ = try await client?.access()
    try await client?.requireMinimumLevel()
    let status = try await client?.status(isCurrent: true)
    self.client = client
    Interrupt.announce("the machine finishes its present step; run the same command again to continue")
    options.cluster.say("\(options.destination): checking the machine")
    let machine = try await MachineShell.connect(to: options.destination, options: options.common.sshOption)
    self.machine = machine
    let survey = try await MachineSurvey.take(
      on: machine, toward: status?.nodes.first { $0.isWorker != true }?.address)
    self.survey = survey
    formerName = survey.facts["node"]
    // The survey may have waited for an interrupted command's join.
    self.status = try await client?.status(isCurrent: true)
  }

  mutating func finish() async throws -> Report {
    if let reason = try await refusal() {
      throw CommandFailure(.error, "\(machine.name): \(reason). Nothing was changed")
    }
    if isRemoved { try await startOver() }
    if let warning = survey.systemWarning { StandardError.line("tercet: warning: \(warning)") }
    if !survey.isConfigured { try await setUp() }
    try await machine.change(.start, "starting tercetd")
    known.nodes[name] = .init(destination: options.destination, options: options.common.sshOption)
    if client == nil { try await becomeOperator() }
    known.founding = nil
    try known.save(in: home)
    return try await awaitReadiness(try client ?? options.cluster.client())
  }

  func say(_ text: String) { options.cluster.say("\(machine.name): \(text)") }

  private func refusal() async throws -> String? {
    if let reason = survey.unfitness { return reason }
    guard isNode else {
      if !isRemoved, let reason = survey.obstacle(toRunningTasks: runsTasks) { return reason }
      return try await nameRefusal()
    }
    if options.replace != nil,
      status?.problemDetails?.contains(where: { $0.code == .managerQuarantined && $0.subject == name })
        == true
    {
      return
        "it still is the manager \(name); run `tercet machine remove \(name)`, then add it without --replace"
    }
    guard status != nil || known.founding == options.destination else {
      return
        "it belongs to the cluster \(survey.facts["cluster"] ?? "in /etc/tercet"), for which \(home.path) has no "
        + "operator; see --home and `tercet login`"
    }
    return survey.mismatch(
      cluster: status?.cluster, name: options.replace ?? options.name, zone: options.zone, role: role)
  }

  private func nameRefusal() async throws -> String? {
    do throws(AuthorityError) {
      if options.replace == nil { try PeerIdentity.manager(cluster: "", id: 0, name: name).checkName() }
    } catch {
      return "\(error); choose one with --name"
    }
    return try await successionRefusal()
  }

  // MARK: A new node

  /// A removed node's identity is never valid again.
  private mutating func startOver() async throws {
    say("it was removed from the cluster, and joins as a new node")
    let cleaning = MachineCleaning(machine: machine, home: home, options: options.cluster)
    guard try await cleaning.run() else {
      throw CommandFailure(.error, "\(machine.name): remove the old containers, and add it again")
    }
    survey = try await MachineSurvey.take(
      on: machine, toward: status?.nodes.first { $0.isWorker != true }?.address)
    if let reason = survey.obstacle(toRunningTasks: runsTasks) {
      throw CommandFailure(.error, "\(machine.name): \(reason)")
    }
  }

  private mutating func setUp() async throws {
    let addresses = try await nodeAddresses()
    let address = addresses.advertised
    let isTranslated = addresses.advertised != addresses.bound
    if client == nil { try home.prepare() }
    let managers = await Self.managers(of: status, known, like: machine.name, options.common.sshOption)
    say("checking the ports of \(address)" + (isTranslated ? ", which NAT leads to \(addresses.bound)" : ""))
    let check = PortCheck(
      machine: machine, addresses: addresses, runsTasks: runsTasks, peers: try await peers(managers))
    let needsSSH = try await check.run()
    if needsSSH {
      say("its port \(PortCheck.operators) is closed to this machine, so commands will go through ssh")
    }
    await SSHGateways(known.nodes, in: home).record(areNeeded: needsSSH, at: address)
    try await survey.awaitApt(on: machine, within: options.common.timeout, say: say)
    try await install(beside: managers)
    var arguments = ["--zone", options.zone, "--name", name, "--address", address]
    if isTranslated { arguments += ["--bind-address", addresses.bound] }
    arguments += (options.witness ? ["--witness"] : []) + (options.varnish ? ["--varnish"] : [])
    // Tasks purge from their addresses, and `join` knows only the default range.
    let range = [status?.network?.range].compactMap(\.self).filter {
      runsTasks && $0 != NetworkSettings().range
    }
    arguments += (options.allow + range).flatMap { ["--allow", $0] }
    if let client { try await join(client, at: address, arguments) } else { try await found(arguments) }
  }

  private func nodeAddresses() async throws -> AddressChoice.Addresses {
    let choice = AddressChoice(
      own: survey.addresses, connected: machine.address, source: survey.facts["source"],
      resolved: try await machine.resolvedAddresses(),
      manager: status?.nodes.first { $0.isWorker != true }?.address,
      range: status?.network?.range)
    do throws(AddressChoice.Refusal) {
      return try choice.addresses(
        address: options.address.flatMap(NodeOptions.canonical),
        bindAddress: options.bindAddress.flatMap(NodeOptions.canonical))
    } catch {
      throw CommandFailure(.error, "\(machine.name): \(error.reason). Nothing was changed")
    }
  }

  private mutating func found(_ arguments: [String]) async throws {
    say("founding a new cluster, because \(home.path) knows none")
    known.founding = options.destination
    try known.save(in: home)
    let command = ["init", "--cluster", options.clusterName, "--home", OperatorHome.founderPath, "--json"]
    let output = try await machine.change(
      .setUp, "founding the cluster", [runsTasks ? "docker" : ""] + command + arguments)
    // The output has tokens, and is not shown.
    if let firewall = Self.decode(Setup.self, output)?.firewall { say(firewall.advice) }
    say("move /etc/tercet/authority/ to a safe place: it opens exports and renews expired certificates")
  }

  private struct Setup: Decodable {
    var firewall: HostFirewall?
  }

  /// A login script may have printed something before it.
  private static func decode<Value: Decodable>(_ type: Value.Type, _ output: [UInt8]) -> Value? {
    try? JSONDecoder().decode(type, from: Data(output.drop { $0 != UInt8(ascii: "{") }))
  }

  /// The key is made here, and the token comes over ssh.
  private func becomeOperator() async throws {
    let arguments = [OperatorHome.founderPath, options.operatorName ?? Login.defaultName]
    // After a restart, the manager needs a moment to elect itself.
    let output = try await retry(every: .seconds(1), within: options.common.timeout.duration) {
      try await machine.change(.invite, "making your token", arguments)
    } while: { _ in
      true
    }
    guard let token = Self.decode(TokenReply.self, output).flatMap({ TokenText($0.token) }) else {
      throw CommandFailure(.error, "\(machine.name) has printed no token; see `journalctl -u tercetd` there")
    }
    try await Join.joinOperator(
      token, home, through: SSHGateways(known.nodes, in: home), within: options.common.timeout)
    say("\(home.path) has your certificate as the admin \(arguments[1])")
  }

  private func join(_ client: OperatorClient, at address: String, _ arguments: [String]) async throws {
    try await cancelLostJoin(client, at: address)
    try await prepareSuccession(client)
    say("joining")
    let token = try await client.createToken(
      TokenRequest(options.worker ? .worker : .manager, seconds: 900, name: replacedManager)
    )
    .token
    let command = ["join", "-", "--timeout", options.common.timeout.description, "--json"]
    let output = try await machine.change(
      .setUp, "joining", [runsTasks ? "docker" : ""] + command + arguments,
      input: Array("\(token)\n".utf8))
    if let firewall = Self.decode(Setup.self, output)?.firewall { say(firewall.advice) }
  }

  /// An attempt may have used its token, and lost its key before it wrote a file. That member never was a node.
  private func cancelLostJoin(_ client: OperatorClient, at address: String) async throws {
    if let id = status?.managers.first(where: { $0.name == name && $0.address == address && $0.isJoining })?
      .id
    {
      say("cancelling an earlier attempt")
      _ = try await client.submit(.removeManager(id: id))
      try await options.cluster.wait("that attempt is cancelled", within: options.common.timeout) {
        try await client.status(isCurrent: true).managers.filter { $0.id == id }.map {
          "\($0.name) is still listed"
        }
      }
    } else if options.worker, survey.version != nil, status?.lists(name) == false {
      try await client.revokeWorkerIfKnown(name)
    }
  }

  // MARK: The result

  private func awaitReadiness(_ client: OperatorClient) async throws -> Report {
    let before = try await client.status(isCurrent: true)
    // A witness has founded the cluster, and had no servers for a network.
    if runsTasks, before.network == nil, before.stacks.isEmpty,
      try await client.nodes().nodes.allSatisfy({ $0.name == name || !$0.runsContainers }) == true
    {
      let settings = NetworkSettings(
        besides: before.nodes.map(\.address) + survey.addresses, node: "", linkMTU: nil)
      _ = try await client.submit(.enableNetwork(settings))
    }
    try await options.cluster.wait("\(name) is ready", within: options.common.timeout) {
      try await client.status().obstacles(toAdding: name, runsTasks: runsTasks)
    }
    let status = try await client.status()
    return Report(
      cluster: status.cluster, name: name, zone: options.zone,
      address: status.nodes.first { $0.name == name }?.address ?? "",
      role: role, warning: status.redundancy?.warning)
  }
}

extension ClusterStatus {
  /// Why a node that has joined cannot do its work yet. A database's copy may take hours, and does not count.
  func obstacles(toAdding name: String, runsTasks: Bool) -> [String] {
    guard nodes.contains(where: { $0.name == name }) else {
      return [
        "\(name) has not reported; allow TCP ports 7443 and 7444 in both directions, and see `journalctl -u tercetd`"
      ]
    }
    let codes: [ProblemCode] = [
      .dockerUnavailable, .balancerFailed, .postgresUnavailable, .hostUnfit, .dataPathBroken,
    ]
    var found = obstacles(toUsing: name)
    if managers.count(where: { $0.name == name }) > 1 {
      found.append("the manager that it replaces is still listed")
    }
    found += (problemDetails ?? []).filter { $0.node == name && codes.contains($0.code) }.map(\.message)
    guard runsTasks, let network else { return found }
    guard network.active, let own = network.nodes.first(where: { $0.name == name }), own.mtu != nil else {
      return found + ["the cluster network is not set up there"]
    }
    let ready = nodes.filter { $0.health == .ready && $0.name != name }.map(\.name)
    return found
      + network.nodes.filter { ready.contains($0.name) && !own.reaches.contains($0.name) }
      .map { "it does not reach \($0.name) through the tunnel; allow UDP port \(network.port) between them" }
  }
}
