/// Derives a node's `NetworkPlan` from the state and from which tasks are healthy.
/// Equal planners give equal plans.
package struct NetworkPlanner: Equatable, Sendable {
  /// The parts of the state that it reads. Most entries change none of them.
  private struct Parts: Equatable {
    let nodes: SortedMap<String, Node>
    let services: SortedMap<ServiceName, ServiceState>
    let tasks: SortedMap<TaskID, Task>
    let oneOffs: SortedMap<TaskID, Task>
    let removedWorkers: [String]
    let providedNames: [ServiceName]
    let providedServices: [ProvidedService]
  }

  package enum Health: Sendable {
    case healthy
    /// It is not known to be healthy, but its node's load balancer may have it.
    case uncertain
    case down
  }

  @Indirect private var state: Parts
  @Indirect private var network: ClusterNetwork
  private let node: String
  /// Of each of the network's attachments, in their order.
  package var health: [Health] = []

  /// Nil without a cluster network.
  package init?(for node: String, in state: State) {
    guard let network = state.network else { return nil }
    let provided = state.providedServices
    var removedWorkers: [String] = []
    for name in network.nodes.keys where state.isRemovedWorker(name) { removedWorkers.append(name) }
    self.state = Parts(
      nodes: state.nodes, services: state.services, tasks: state.tasks, oneOffs: state.oneOffs,
      removedWorkers: removedWorkers, providedNames: provided.map { $0.name },
      providedServices: provided.map { $0.service })
    self.network = network
    self.node = node
  }

  /// Anything with a service address.
  private struct Target {
    var owner: ServiceNames.Owner
    var address: IPAddress
    /// The addresses of the healthy tasks; nil for a provided service.
    var tasks: [IPAddress]?
    /// The healthy tasks, oldest first; without any, the uncertain ones, newest first.
    var candidates: [NetworkAttachment] = []

    var name: ServiceName { owner.name }
  }

  /// - Parameter names: only saves work; the plan does not depend on it.
  package func plan(reusing names: inout ServiceNames) -> NetworkPlan? {
    guard network.nodes.has(node) else { return nil }
    let hosts = network.nodes.compactMap { name, pool -> NetworkPlan.Host? in
      guard !state.removedWorkers.contains(name) else { return nil }
      return state.nodes[name, \.description.address].map {
        NetworkPlan.Host(name: name, address: $0, subnet: pool.subnet, publicKey: network.publicKeys[name])
      }
    }
    guard let own = hosts.first(where: { $0.name == node }) else { return nil }
    let local = network.attachments.filter { $1.node == node }
    let clients = local.map(\.1)
    let targets = targets
    // Most services of a stack have the same networks, and so the same clients.
    var admitted: (stack: String, networks: [String], clients: [IPAddress])?
    func admittedClients(of owner: ServiceNames.Owner) -> [IPAddress] {
      if let admitted, admitted.stack == owner.name.stack, admitted.networks == owner.networks {
        return admitted.clients
      }
      let addresses = clients.compactMap { owner.admits($0) ? $0.address : nil }
      admitted = (owner.name.stack, owner.networks, addresses)
      return addresses
    }
    let unchecked = servicesWithUnattachedTasks
    return NetworkPlan(
      topology: .init(
        settings: network.settings, range: network.range, serviceRange: network.servicePool.subnet,
        local: own,
        peers: hosts.filter { $0.name != node }, encryption: network.encryption,
        otherNodes: state.nodes.filter { !network.nodes.has($0.0) }.map(\.1.description.address)),
      tasks: local.map(\.0), segments: segments(of: clients),
      services: targets.map {
        .init(
          address: $0.address, clients: admittedClients(of: $0.owner),
          datagramTargets: nearest($0.candidates).map(\.address),
          portCheck: unchecked.contains($0.name) ? nil : portCheck(of: $0))
      },
      datagramPorts: targets.flatMap(datagramPorts),
      views: views(of: clients, targets, &names),
      clientsWithNameServers: local.filter { id, _ in fromTemplate(of: id, \.nameServers.isEmpty) == false }
        .map(\.1.address),
      isolatedClients: local.filter { isIsolated($0, $1) }.map(\.1.address))
  }

  /// As in Swarm, where a published port puts the task on `ingress`, which is not internal.
  private func isIsolated(_ id: TaskID, _ attachment: NetworkAttachment) -> Bool {
    guard attachment.networks.allSatisfy(network.internalNetworks.contains), !attachment.networks.isEmpty
    else {
      return false
    }
    let ports =
      fromTemplate(of: id, \.ports) ?? state.services[attachment.service, \.specification.template.ports]
    return ports?.contains { $0.mode == .balanced } != true
  }

  private func attachments(thatAre condition: Health) -> SortedMap<ServiceName, [NetworkAttachment]> {
    var byService = SortedMap<ServiceName, [NetworkAttachment]>()
    for place in health.indices where health[place] == condition {
      let attachment = network.attachments.values[place]
      byService[attachment.service, default: []].append(attachment)
    }
    return byService
  }

  private var targets: [Target] {
    let (healthy, uncertain) = (attachments(thatAre: .healthy), attachments(thatAre: .uncertain))
    var targets: [Target] = []
    targets.reserveCapacity(network.serviceAddresses.count)
    for (name, service) in state.services {
      guard let address = network.serviceAddresses[name] else { continue }
      let endpoint = service.specification.endpoint
      let tasks = healthy[name] ?? []
      // During an update that changes networks, clients on the old ones are served until the last old task is gone.
      var networks = service.specification.template.networks(inStack: name.stack)
      for task in tasks {
        for other in task.networks where !networks.contains(other) { networks.append(other) }
      }
      let owner = ServiceNames.Owner(
        name: name, networks: networks, aliases: endpoint?.aliases ?? [],
        resolvesToTasks: endpoint?.resolvesToTasks ?? false)
      targets.append(
        Target(
          owner: owner, address: address, tasks: tasks.map(\.address),
          candidates: tasks.isEmpty ? (uncertain[name] ?? []).reversed() : tasks))
    }
    for (name, service) in zip(state.providedNames, state.providedServices) {
      guard let address = network.serviceAddresses[name] else { continue }
      let owner = ServiceNames.Owner(name: name, networks: service.networks, aliases: service.aliases)
      targets.append(Target(owner: owner, address: address))
    }
    return targets
  }

  private func nearest(_ tasks: [NetworkAttachment]) -> [NetworkAttachment] {
    guard tasks.count > 1 else { return tasks }
    let zone = state.nodes[node, \.zone]
    let inZone = tasks.filter { state.nodes[$0.node, \.zone] == zone }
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
    let ports = state.services[target.name, \.specification.template.ports] ?? []
    return ports.filter(\.isForwarded).map { port in
      var listeners: [(task: NetworkAttachment, port: Int)] = []
      for (id, task) in network.attachments where target.candidates.contains(task) {
        let own = (fromTemplate(of: id, \.ports) ?? ports).first(where: port.isSameListener)
        if let own { listeners.append((task, own.target)) }
      }
      let near = nearest(listeners.map { $0.task })
      return NetworkPlan.DatagramPort(
        published: port.published,
        targets: listeners.filter { near.contains($0.task) }.map {
          NetworkPlan.DatagramPort.Target(address: $0.task.address, port: $0.port)
        })
    }
  }

  private func segments(of clients: [NetworkAttachment]) -> [[IPAddress]] {
    var members = SortedMap<String, [IPAddress]>()
    for client in clients {
      for name in client.networks { members[name] = [] }
    }
    for attachment in network.attachments.values {
      for name in attachment.networks { members.update(name) { $0.append(attachment.address) } }
    }
    return members.values
  }

  /// A part of a task's template, which is too large to copy.
  @inline(__always)
  private func fromTemplate<Part>(of id: TaskID, _ part: (TaskTemplate) -> Part) -> Part? {
    guard let task = state.tasks[id] ?? state.oneOffs[id],
      let revisions = state.services[task.service, \.revisions],
      let revision = revisions.first(where: { $0.number == task.revision })
    else { return nil }
    return part(revision.template)
  }

  // MARK: Names

  private typealias HostName = (name: String, attachment: NetworkAttachment)

  private func views(of clients: [NetworkAttachment], _ targets: [Target], _ names: inout ServiceNames)
    -> [NetworkPlan.NameView]
  {
    guard !clients.isEmpty else { return [] }
    var views: [(sample: NetworkAttachment, view: NetworkPlan.NameView)] = []
    let (hostNames, owners) = (hostNames, targets.map(\.owner))
    let addresses = targets.map { target in
      let own = [target.address]
      return (own: own, tasks: target.tasks ?? own)
    }
    for client in clients {
      if let known = views.firstIndex(where: { $0.sample.seesSameNames(as: client) }) {
        views[known].view.clients.append(client.address)
        continue
      }
      let services = names.entries(of: owners, for: client).mapValues { entry in
        var resolved = NameEntry<IPAddress>(precedence: entry.precedence)
        for answer in entry.answers {
          let (known, more) = (
            resolved.answers, answer.listsTasks ? addresses[answer.owner].tasks : addresses[answer.owner].own
          )
          resolved.answers = known.isEmpty ? more : known + more.filter { !known.contains($0) }
        }
        return resolved
      }
      let entries = services.merging(hosts(for: client, hostNames)) {
        $0.precedence < $1.precedence ? $0 : $1
      }
      let view = NetworkPlan.NameView(
        clients: [client.address], records: entries.mapValues(\.answers),
        pointers: pointers(for: client, hostNames))
      views.append((client, view))
    }
    return views.map(\.view)
  }

  /// The container name and `hostname` of each task.
  private var hostNames: [HostName] {
    var names: [HostName] = []
    names.reserveCapacity(network.attachments.count)
    for (id, attachment) in network.attachments {
      guard let task = state.tasks[id], !task.isDone else { continue }
      names.append((task.containerName, attachment))
      if let hostname = hostname(of: task) { names.append((hostname, attachment)) }
    }
    return names
  }

  private func hostname(of task: Task) -> String? {
    guard fromTemplate(of: task.id, { $0.hostname != nil }) == true, let host = state.nodes[task.node] else {
      return nil
    }
    let labels = state.services[task.service, \.specification.labels] ?? []
    return fromTemplate(of: task.id) { $0.filled(for: task, on: host.description, serviceLabels: labels) }?
      .hostname
  }

  private func hosts(for client: NetworkAttachment, _ hostNames: [HostName])
    -> SortedMap<String, NameEntry<IPAddress>>
  {
    var table = NameTable<IPAddress>()
    for (name, task) in hostNames {
      let shared =
        task.networks == client.networks ? task.networks : task.networks.filter(client.networks.contains)
      guard !shared.isEmpty else { continue }
      table.add(
        name, on: shared, task.address, as: task.service.stack == client.service.stack ? .ownHost : .host)
    }
    return table.entries
  }

  /// `CONTAINER.NETWORK`, as in Docker. A task's container name precedes its `hostname`.
  private func pointers(for client: NetworkAttachment, _ hostNames: [HostName]) -> SortedMap<
    IPAddress, String
  > {
    var pointers = SortedMap<IPAddress, String>()
    pointers.reserveCapacity(hostNames.count)
    for (name, task) in hostNames.sorted(by: { $0.attachment.address < $1.attachment.address }) {
      guard !pointers.has(task.address), let shared = task.networks.first(where: client.networks.contains)
      else {
        continue
      }
      pointers[task.address] = canonicalHostName(name + "." + shared)
    }
    return pointers
  }
}

extension State {
  /// A node's part of the cluster network; nil if it has none.
  ///
  /// - Parameter isHealthy: whether an attached task may get traffic.
  public func networkPlan(for node: String, isHealthy: (TaskID, NetworkAttachment) -> Bool) -> NetworkPlan? {
    networkPlan(for: node, isHealthy: isHealthy, mayServe: { _, _ in false })
  }

  /// - Parameter mayServe: whether a task that is not healthy may be in its node's load balancer nevertheless.
  public func networkPlan(
    for node: String, isHealthy: (TaskID, NetworkAttachment) -> Bool,
    mayServe: (TaskID, NetworkAttachment) -> Bool
  ) -> NetworkPlan? {
    guard let network, var planner = NetworkPlanner(for: node, in: self) else { return nil }
    planner.health = network.attachments.map {
      isHealthy($0, $1) ? .healthy : mayServe($0, $1) ? .uncertain : .down
    }
    var names = ServiceNames()
    return planner.plan(reusing: &names)
  }
}
