/// Derives a node's `NetworkPlan` from the state and from which tasks are healthy.
/// Equal planners give equal plans.
package struct NetworkPlanner: Equatable, Sendable {
  /// The parts of the state that it reads. Most entries change none of them.
  private struct Parts: Equatable {
    let nodes: NodeMap
    let services: ServiceMap
    let tasks: TaskMap
    let oneOffs: TaskMap
    let providedNames: [ServiceName]
    let providedServices: [ProvidedService]
    let databasePorts: [Int]
    let admissions: [DatabaseAdmission]
    let confinesTraffic: Bool
    let isRehearsal: Bool
  }

  package enum Health: Sendable {
    case healthy
    /// The task is not known to be healthy, but its node's load balancer may have it.
    case uncertain
    case down
  }

  @Indirect private var state: Parts
  @Indirect private var network: ClusterNetwork
  private let node: String
  /// The topology, or nil if the node has no part in the network.
  @Indirect package private(set) var topology: NetworkPlan.Topology?
  /// The health of each of the network's attachments, in their order.
  package var health: [Health] = []

  /// Returns nil without a cluster network.
  package init?(for node: String, in state: some PlanningState) {
    guard let network = state.network else { return nil }
    let provided = state.providedServices
    self.state = Parts(
      nodes: state.nodes, services: state.services, tasks: state.tasks, oneOffs: state.oneOffs,
      providedNames: provided.map { $0.name },
      providedServices: provided.map { $0.service },
      databasePorts: Set(state.databases.values.map(\.specification.port)).sorted(),
      admissions: state.databases.values.compactMap(DatabaseAdmission.init),
      confinesTraffic: state.confinesTraffic, isRehearsal: state.isRehearsal)
    self.network = network
    self.node = node
    topology = state.topology(of: network, for: node)
  }

  /// Anything with a service address.
  private struct Target {
    var owner: NameTable.Owner
    var address: IPAddress
    /// The addresses of the healthy tasks; nil for a provided service.
    var tasks: [IPAddress]?
    /// The healthy tasks, oldest first; without any, the uncertain ones, newest first.
    var candidates: [NetworkAttachment] = []

    var name: ServiceName { owner.name }
  }

  /// - Parameter names: only saves work; the plan does not depend on it.
  package func plan(reusing names: inout NameTables) -> NetworkPlan? {
    guard let topology else { return nil }
    let local = network.attachments.filter { $1.node == node }
    let clients = local.map(\.1)
    let targets = targets
    // Most services of a stack have the same networks, and so the same clients.
    var admitted: (stack: String, networks: [String], clients: [IPAddress])?
    func admittedClients(of owner: NameTable.Owner) -> [IPAddress] {
      if let admitted, admitted.stack == owner.name.stack, admitted.networks == owner.networks {
        return admitted.clients
      }
      let addresses = clients.compactMap { owner.admits($0) ? $0.address : nil }
      admitted = (owner.name.stack, owner.networks, addresses)
      return addresses
    }
    let unchecked = servicesWithUnattachedTasks
    return NetworkPlan(
      topology: topology,
      tasks: local.map(\.0), segments: segments(of: clients),
      services: targets.map {
        .init(
          address: $0.address, clients: admittedClients(of: $0.owner),
          datagramTargets: nearest($0.candidates).map(\.address),
          portCheck: unchecked.contains($0.name) ? nil : portCheck(of: $0))
      },
      datagramPorts: targets.flatMap(datagramPorts),
      views: views(of: clients, targets, &names),
      clientsWithNameServers: local.filter { id, _ in template(of: id)?.nameServers.isEmpty == false }
        .map(\.1.address),
      isolatedClients: local.filter { isIsolated($0, $1) }.map(\.1.address),
      databasePorts: state.databasePorts, databaseGates: state.admissions.map { $0.gate(for: clients) },
      confinesTraffic: state.confinesTraffic, blocksOutside: state.isRehearsal)
  }

  /// Whether the task is isolated. This works as in Swarm, where a published port puts the task on `ingress`,
  /// which is not internal. A route counts as one.
  private func isIsolated(_ id: TaskID, _ attachment: NetworkAttachment) -> Bool {
    guard attachment.networks.allSatisfy(network.internalNetworks.contains), !attachment.networks.isEmpty
    else {
      return false
    }
    let ports =
      template(of: id)?.ports ?? state.services[attachment.service]?.specification.template.ports
    return ports?.contains { $0.mode == .balanced } != true
      && state.services[attachment.service]?.routeTargets.isEmpty != false
  }

  private func attachments(thatAre condition: Health) -> SortedMap<ServiceName, [NetworkAttachment]> {
    var byService = SortedMap<ServiceName, [NetworkAttachment]>()
    for (attachment, health) in zip(network.attachments.values, health) where health == condition {
      byService[attachment.service, default: []].append(attachment)
    }
    return byService
  }

  private var targets: [Target] {
    let healthy = attachments(thatAre: .healthy)
    let uncertain = attachments(thatAre: .uncertain)
    var targets: [Target] = []
    for (name, service) in state.services {
      guard let address = network.serviceAddresses[name] else { continue }
      let endpoint = service.specification.endpoint
      let tasks = healthy[name] ?? []
      // During an update that changes networks, clients on the old ones are served until the last old task is gone.
      var networks = service.specification.template.networks(inStack: name.stack)
      for task in tasks {
        for other in task.networks where !networks.contains(other) { networks.append(other) }
      }
      let owner = NameTable.Owner(
        name: name, networks: networks, aliases: endpoint?.aliases ?? [],
        resolvesToTasks: endpoint?.resolvesToTasks ?? false)
      targets.append(
        Target(
          owner: owner, address: address, tasks: tasks.map(\.address),
          candidates: tasks.isEmpty ? (uncertain[name] ?? []).reversed() : tasks))
    }
    for (name, service) in zip(state.providedNames, state.providedServices) {
      guard let address = network.serviceAddresses[name] else { continue }
      let owner = NameTable.Owner(name: name, networks: service.networks, aliases: service.aliases)
      targets.append(Target(owner: owner, address: address))
    }
    return targets
  }

  private func nearest(_ tasks: [NetworkAttachment]) -> [NetworkAttachment] {
    guard tasks.count > 1 else { return tasks }
    let zone = state.nodes[node]?.zone
    let inZone = tasks.filter { state.nodes[$0.node]?.zone == zone }
    return inZone.isEmpty ? tasks : inZone
  }

  /// Only the load balancer reaches a task that has yet to join the network, so its ports cannot be checked.
  private var servicesWithUnattachedTasks: Set<ServiceName> {
    let tasks = state.tasks.keys.filter { !network.attachments.has($0) }.compactMap { state.tasks[$0] }
    return Set(tasks.filter { !$0.isDone }.map(\.service))
  }

  private func portCheck(of target: Target) -> NetworkPlan.PortCheck? {
    guard let healthy = target.tasks else { return nil }
    let local = target.candidates.filter { $0.node == node }
    return NetworkPlan.PortCheck(
      targets: (local.isEmpty ? nearest(target.candidates) : local).map(\.address),
      refusesSilence: healthy.isEmpty)
  }

  /// A task of an old revision uses its own target port.
  private func datagramPorts(of target: Target) -> [NetworkPlan.DatagramPort] {
    let ports = state.services[target.name]?.specification.template.ports ?? []
    return ports.filter(\.isForwarded).map { port in
      var listeners: [(task: NetworkAttachment, port: Int)] = []
      for (id, task) in network.attachments where target.candidates.contains(task) {
        let own = (template(of: id)?.ports ?? ports).first(where: port.isSameListener)
        if let own { listeners.append((task, own.target)) }
      }
      let near = nearest(listeners.map { $0.task })
      return NetworkPlan.DatagramPort(
        published: port.published,
        targets: listeners.filter { near.contains($0.task) }.map {
          NetworkPlan.DatagramPort.Target(address: $0.task.address, port: $0.port)
        }, address: port.address.flatMap(IPAddress.init(ipv4:)))
    }
  }

  private func segments(of clients: [NetworkAttachment]) -> [[IPAddress]] {
    var members = SortedMap<String, [IPAddress]>()
    for name in clients.flatMap(\.networks) { members[name] = [] }
    for attachment in network.attachments.values {
      for name in attachment.networks { members.update(name) { $0.append(attachment.address) } }
    }
    return members.values
  }

  private func template(of id: TaskID) -> TaskTemplate? {
    guard let task = state.tasks[id] ?? state.oneOffs[id] else { return nil }
    return state.services[task.service]?.template(of: task.revision)
  }

  // MARK: Names

  private func views(of clients: [NetworkAttachment], _ targets: [Target], _ names: inout NameTables)
    -> [NetworkPlan.NameView]
  {
    guard !clients.isEmpty else { return [] }
    var samples: [NetworkAttachment] = []
    var views: [NetworkPlan.NameView] = []
    let hosts = hosts
    let owners = targets.map(\.owner)
    let addresses = targets.map { target in
      let own = [target.address]
      return NameTable.Addresses(service: own, tasks: target.tasks ?? own)
    }
    for client in clients {
      if let known = samples.firstIndex(where: client.seesSameNames) {
        views[known].clients.append(client.address)
      } else {
        samples.append(client)
        views.append(names.view(for: client, owners, addresses, hosts))
      }
    }
    return views
  }

  /// The hosts, by task.
  private var hosts: [NameTable.Host] {
    network.attachments.compactMap { id, attachment in
      guard let task = state.tasks[id], !task.isDone else { return nil }
      return NameTable.Host(task: task, attachment: attachment, hostname: hostname(of: task))
    }
  }

  private func hostname(of task: DesiredTask) -> String? {
    guard let template = template(of: task.id), template.hostname != nil,
      let host = state.nodes[task.node]
    else { return nil }
    let labels = state.services[task.service]?.specification.labels ?? []
    return template.filled(for: task, on: host.description, serviceLabels: labels).hostname
  }
}

extension PlanningState {
  fileprivate func topology(of network: ClusterNetwork, for node: String) -> NetworkPlan.Topology? {
    var own: NetworkPlan.Host?
    var peers: [NetworkPlan.Host] = []
    for (name, pool) in network.nodes {
      guard !isRemovedNode(name), let address = nodes[name]?.description.address else { continue }
      let host = NetworkPlan.Host(
        name: name, address: address, subnet: pool.subnet, publicKey: network.publicKeys[name])
      if name == node { own = host } else { peers.append(host) }
    }
    guard let own else { return nil }
    var topology = NetworkPlan.Topology(
      settings: network.settings, range: network.range, serviceRange: network.servicePool.subnet, local: own,
      peers: peers, encryption: network.encryption)
    topology.otherNodes = nodes.filter { !network.nodes.has($0.0) }.map(\.1.description.address)
    return topology
  }
}

extension State {
  /// A node's part of the cluster network; nil if it has none.
  ///
  /// - Parameter isHealthy: whether an attached task may get traffic.
  /// - Parameter mayServe: whether a task that is not healthy may be in its node's load balancer nevertheless.
  public func networkPlan(
    for node: String, isHealthy: (TaskID, NetworkAttachment) -> Bool,
    mayServe: (TaskID, NetworkAttachment) -> Bool = { _, _ in false }
  ) -> NetworkPlan? {
    guard let network, var planner = NetworkPlanner(for: node, in: self) else { return nil }
    planner.health = network.attachments.map {
      isHealthy($0, $1) ? .healthy : mayServe($0, $1) ? .uncertain : .down
    }
    var names = NameTables()
    return planner.plan(reusing: &names)
  }
}
