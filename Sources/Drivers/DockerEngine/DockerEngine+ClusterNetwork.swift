package import Cluster

extension DockerEngine {
  /// Docker gives a container the default route of the network whose name sorts first.
  package static let clusterNetwork = "0-tercet"
  private static let settingsLabel = "tercet.network"

  /// Makes the node's bridge if the task is on the cluster network, and returns the launch with only those
  /// node-local networks that the container joins besides.
  func preparingNetworks(of launch: TaskLaunch) async throws -> TaskLaunch {
    guard let interface = launch.network else { return launch }
    try await prepareBridge(for: interface)
    guard !interface.isTransitional else { return launch }
    var prepared = launch
    prepared.networks = []
    for name in launch.networks {
      if try await isOperatorsNetwork(name) { prepared.networks.append(name) }
    }
    return prepared
  }

  package func prepareBridge(for interface: TaskInterface) async throws {
    try await flights.run("cluster network") { [self] in try await ensureBridge(interface) }
  }

  /// Whether the engine has a network of this name that `NetworkSummary.isJoinedByTasks`.
  package func isOperatorsNetwork(_ name: String) async throws -> Bool {
    try await network(named: name).map { $0.name == name && $0.isJoinedByTasks } ?? false
  }

  private func network(named name: String) async throws -> NetworkSummary? {
    let request = EngineRequest(
      .get, "/networks/\(percentEncoded(name))", what: "inspect the network \(name)")
    let answer = try await client.send(request)
    return answer.status == 404 ? nil : try answer.decode(NetworkSummary.self)
  }

  private func ensureBridge(_ interface: TaskInterface) async throws {
    let name = Self.clusterNetwork
    let settings = "\(interface.subnet) mtu \(interface.mtu)"
    if let present = try await network(named: name) {
      guard present.labels[Self.settingsLabel] != settings else { return }
      let request = EngineRequest(.delete, "/networks/\(present.id)", what: "replace the network \(name)")
      let answer = try await client.send(request)
      // Docker refuses while containers are attached. They keep their MTU, and the packet filter limits their segments.
      let isSameSubnet = present.labels[Self.settingsLabel]?.hasPrefix("\(interface.subnet) ") == true
      if isSameSubnet, answer.status >= 400, answer.status != 404 { return }
      try answer.accept(404)
    }
    var body = NetworkBody(name: name, labels: [Labels.cluster: cluster, Self.settingsLabel: settings])
    body.addressing = [
      "Config": [["Subnet": "\(interface.subnet)", "Gateway": "\(interface.subnet.gateway)"]]
    ]
    body.options = [
      "com.docker.network.bridge.name": ClusterNetwork.bridgeDevice,
      "com.docker.network.driver.mtu": "\(interface.mtu)",
      // Tercet masquerades only what leaves the cluster range.
      "com.docker.network.bridge.enable_ip_masquerade": "false",
    ]
    let request = try EngineRequest(.post, "/networks/create", what: "make the network \(name)").body(body)
    try await client.send(request).accept(409)
  }
}

extension NetworkSummary {
  /// Whether it is an operator's own network, which leads to hosts that Tercet does not manage, and takes plain
  /// containers. An overlay left by a Swarm stack takes none unless it is attachable.
  package var isJoinedByTasks: Bool {
    labels[Labels.cluster] == nil && (scope == "local" || isAttachable == true)
  }
}

extension ContainerBody {
  /// Puts the container on the node's bridge, with its address and the node's resolver.
  mutating func attach(_ interface: TaskInterface, for launch: TaskLaunch) {
    let endpoint = EndpointBody(aliases: [], addressing: ["IPv4Address": "\(interface.address)"])
    networking = NetworkingBody(endpoints: [DockerEngine.clusterNetwork: endpoint])
    hostConfig.networkMode = DockerEngine.clusterNetwork
    hostConfig.nameServers.insert("\(interface.subnet.gateway)", at: 0)
    // Docker's resolver answers first with any `hostname` on the bridge, also another stack's. It is left out
    // unless the container needs it for node-local networks or resolver settings of its own.
    let file = "/etc/resolv.conf"
    let hasOptions = !(hostConfig.resolverOptions ?? []).isEmpty
    // Programs such as nginx ask Docker's resolver at 127.0.0.11 whatever the file says.
    keepNdotsFromDocker()
    guard launch.networks.isEmpty, launch.template.nameServers.isEmpty,
      (hostConfig.searchDomains ?? []).isEmpty, !hasOptions,
      !hostConfig.mounts.contains(where: { [file, "/etc"].contains($0.target) })
    else { return }
    hostConfig.mounts.append(
      MountBody(type: "bind", source: ClusterNetwork.resolverFile, target: file, isReadOnly: true))
  }

  /// With any `ndots` option, the node's included, Docker's resolver forwards no name without a dot. Options of
  /// the container's own replace the node's. The GNU C library also reads `ndots` from the environment.
  private mutating func keepNdotsFromDocker() {
    let options = hostConfig.resolverOptions ?? []
    let others = options.filter { !$0.hasPrefix("ndots:") }
    // Two attempts are the default.
    hostConfig.resolverOptions = others.isEmpty ? ["attempts:2"] : others
    guard let ndots = options.last(where: { $0.hasPrefix("ndots:") }),
      !environment.contains(where: { $0.hasPrefix("RES_OPTIONS=") })
    else { return }
    environment.append("RES_OPTIONS=\(ndots)")
  }
}
