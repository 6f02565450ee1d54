import APIClient
import APIDocuments
import Cluster

// MARK: Ports and packages

extension MachineAddition {
  /// The shell is nil if this operator cannot log in there. Its part of the checks is then left out.
  typealias Manager = (node: ClusterStatus.Node, shell: MachineShell?)

  func managerShells() async -> [Manager] {
    let user = options.destination.firstMatch(of: #/^(?:ssh://)?([^@/]+)@/#).map { String($0.1) } ?? "root"
    var managers: [Manager] = []
    for node in status?.nodes ?? [] where node.isWorker != true && node.health == .ready {
      // This command's options are for the new machine, and for others only in the absence of better ones.
      let fallback = known.nodes[node.name] == nil ? options.common.sshOption : []
      let login = try? await known.connect(to: node, of: status?.cluster ?? "", user: user, options: fallback)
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
    let others = managers.map { node, shell -> PortCheck.Peer in
      var peer = PortCheck.Peer(
        name: node.name, shell: shell, inbound: PortCheck.nodePorts, address: node.address,
        outbound: PortCheck.nodePorts)
      if runsTasks, let network = status?.network, network.nodes.contains(where: { $0.name == node.name }) {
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
    return [PortCheck.Peer(name: "this machine", shell: .local, inbound: [PortCheck.operators])] + others
  }

  func install(beside managers: [Manager]) async throws {
    var clusters: PackageSource?
    for case let shell? in managers.map(\.shell) where clusters == nil {
      clusters = await .installed(on: shell)
    }
    var source = try options.packages.source() ?? clusters
    if source == nil { source = await .installed(on: .local) }
    if source == nil { source = await .installed(on: machine) }
    guard let source else {
      throw CommandFailure(
        .error, "no packages were found; build them with deploy/package, and name them with --packages")
    }
    let offered = try await source.versions(for: machine, survey)
    let version = try Self.version(
      among: offered, installedOnManager: clusters?.version, releases: managers.map(\.node.version))
    let servers = try await servers()
    if runsTasks, survey.hasDocker { say("keeping its Docker") }
    var own: [String] = []
    if survey.version != version {
      say("getting Tercet \(version)")
      own = try await source.deliver(version, to: machine)
    }
    say("installing what it lacks of tercetd, \(servers.joined(separator: ", "))")
    try await machine.change(MachineScripts.install, "installing packages", servers + ["--"] + own)
  }

  /// The version for a new node.
  ///
  /// - Parameters:
  ///   - exact: the version of a manager's package, if it is known.
  ///   - releases: the managers' versions; none for a new cluster.
  /// - Throws: `CommandFailure` if none is the cluster's.
  static func version(among offered: [String], installedOnManager exact: String?, releases: [String]) throws
    -> String
  {
    let fitting = offered.first { version in
      exact.map { $0 == version }
        ?? (releases.isEmpty || releases.contains(PackageSource.release(of: version)))
    }
    guard let fitting else {
      throw CommandFailure(
        .error,
        "the cluster runs Tercet \(exact ?? releases.first ?? "?"), and the packages are \(offered.first ?? "?"); name the "
          + "cluster's own with --packages, or run `tercet machine upgrade` first")
    }
    return fitting
  }

  /// Debian's packages for the node's role.
  private func servers() async throws -> [String] {
    var names = ["ca-certificates"] + (options.worker ? [] : ["lego"])
    guard runsTasks else { return names }
    names += (survey.hasDocker ? [] : ["docker.io"]) + ["haproxy", "unbound", "dns-root-data"]
    names += ["conntrack", "iptables", "nftables"] + (options.varnish ? ["varnish", "varnish-modules"] : [])
    guard runsDatabases else { return names }
    // A secondary needs its primary's major version, which may not be the system's default.
    var majors: Set<Substring> = []
    if let client {
      for node in client.nodes where status?.databases.contains(where: { $0.primary == node.name }) == true {
        let programs = try? await client.inspect(node, probes: false, programs: true).programs
        majors.formUnion(
          (programs ?? []).filter { $0.name == "postgres" }.compactMap { $0.version?.prefix { $0 != "." } })
      }
    }
    return names + (majors.isEmpty ? ["postgresql"] : majors.sorted().map { "postgresql-\($0)" }) + [
      "pgbackrest"
    ]
  }
}
