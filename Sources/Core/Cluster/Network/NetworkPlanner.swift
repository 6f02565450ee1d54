/// Derives a node's `NetworkPlan` from the state and from which tasks are healthy.
/// Equal planners give equal plans.
package struct NetworkPlanner: Equatable, Sendable {
  /// The parts of the state that it reads. Most entries change none of them.
  struct Parts: Equatable {
    let nodes: SortedMap<String, Node>
    let services: SortedMap<ServiceName, ServiceState>
    let tasks: SortedMap<TaskID, Task>
    let oneOffs: SortedMap<TaskID, Task>
    let removedWorkers: [String]
    let providedNames: [ServiceName]
    let providedServices: [ProvidedService]
  }

  let state: Parts
  let network: ClusterNetwork
  let node: String
  let healthy: [NetworkAttachment]
  /// Tasks that are not known to be healthy, but that their node's load balancer may have.
  let uncertain: [NetworkAttachment]

  /// Anything with a service address.
  private struct Target {
    var name: ServiceName
    var address: IPAddress
    /// Empty: its own stack.
    var networks: [String]
    var aliases: [NetworkAlias]
    var resolvesToTasks = false
    /// Nil for a provided service.
    var tasks: [NetworkAttachment]?
    /// The healthy tasks, oldest first; without any, the uncertain ones, newest first.
    var candidates: [NetworkAttachment] = []

    func admits(_ client: NetworkAttachment) -> Bool {
      networks.isEmpty
        ? client.service.stack == name.stack : networks.contains(where: client.networks.contains)
    }
  }

  package var plan: NetworkPlan? {
    let hosts = network.nodes.filter { !state.removedWorkers.contains($0.0) }.compactMap { name, pool in
      state.nodes[name, \.description.address].map {
        NetworkPlan.Host(name: name, address: $0, subnet: pool.subnet, publicKey: network.publicKeys[name])
      }
    }
    guard let own = hosts.first(where: { $0.name == node }) else { return nil }
    let local = network.attachments.filter { $1.node == node }
    let clients = local.map(\.1)
    let targets = targets
    // Most services have the same networks, and so the same clients.
    var admitted: [[String]: [IPAddress]] = [:]
    func admittedClients(of target: Target) -> [IPAddress] {
      let key = [target.name.stack] + target.networks
      if admitted[key] == nil { admitted[key] = clients.filter(target.admits).map(\.address) }
      return admitted[key] ?? []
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
          address: $0.address, clients: admittedClients(of: $0),
          datagramTargets: nearest($0.candidates).map(\.address),
          portCheck: unchecked.contains($0.name) ? nil : portCheck(of: $0))
      },
      datagramPorts: targets.flatMap(datagramPorts),
      views: views(of: clients, targets),
      clientsWithNameServers: local.filter { id, _ in template(of: id)?.nameServers.isEmpty == false }
        .map(\.1.address),
      isolatedClients: local.filter { isIsolated($0, $1) }.map(\.1.address))
  }

  /// As in Swarm, where a published port puts the task on `ingress`, which is not internal.
  private func isIsolated(_ id: TaskID, _ attachment: NetworkAttachment) -> Bool {
    guard attachment.networks.allSatisfy(network.internalNetworks.contains), !attachment.networks.isEmpty
    else {
      return false
    }
    let ports = template(of: id)?.ports ?? state.services[attachment.service, \.specification.template.ports]
    return ports?.contains { $0.mode == .balanced } != true
  }

  private var targets: [Target] {
    let healthy = Dictionary(grouping: healthy, by: \.service)
    let uncertain = Dictionary(grouping: uncertain.reversed(), by: \.service)
    let services = state.services.compactMap { name, service -> Target? in
      guard let address = network.serviceAddresses[name] else { return nil }
      let endpoint = service.specification.endpoint
      let tasks = healthy[name] ?? []
      // During an update that changes networks, clients on the old ones are served until the last old task is gone.
      let own = service.specification.template.networks(inStack: name.stack)
      let networks = own + tasks.flatMap(\.networks).filter { !own.contains($0) }
      return Target(
        name: name, address: address, networks: networks, aliases: endpoint?.aliases ?? [],
        resolvesToTasks: endpoint?.resolvesToTasks ?? false, tasks: tasks,
        candidates: tasks.isEmpty ? uncertain[name] ?? [] : tasks)
    }
    return services
      + zip(state.providedNames, state.providedServices).compactMap { name, service in
        network.serviceAddresses[name].map {
          Target(name: name, address: $0, networks: service.networks, aliases: service.aliases)
        }
      }
  }

  private func nearest(_ tasks: [NetworkAttachment]) -> [NetworkAttachment] {
    let inZone = tasks.filter { state.nodes[$0.node, \.zone] == state.nodes[node, \.zone] }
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
        let own = (template(of: id)?.ports ?? ports).first(where: port.isSameListener)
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
    for name in clients.flatMap(\.networks) { members[name] = [] }
    for attachment in network.attachments.values {
      for name in attachment.networks { members.update(name) { $0.append(attachment.address) } }
    }
    return members.values
  }

  private func template(of id: TaskID) -> TaskTemplate? {
    guard let task = state.tasks[id] ?? state.oneOffs[id] else { return nil }
    return state.services[task.service, { $0.template(of: task.revision) }] ?? nil
  }

  // MARK: Names

  /// Containers of one stack with the same networks see the same names.
  private func views(of clients: [NetworkAttachment], _ targets: [Target]) -> [NetworkPlan.NameView] {
    guard !clients.isEmpty else { return [] }
    var views: [(sample: NetworkAttachment, view: NetworkPlan.NameView)] = []
    let hostNames = hostNames
    for client in clients {
      let known = views.firstIndex {
        $0.sample.service.stack == client.service.stack && $0.sample.networks == client.networks
      }
      if let known {
        views[known].view.clients.append(client.address)
      } else {
        let view = NetworkPlan.NameView(
          clients: [client.address], records: records(for: client, targets, hostNames),
          pointers: pointers(for: client, hostNames))
        views.append((client, view))
      }
    }
    return views.map(\.view)
  }

  /// The container name and `hostname` of each task.
  private var hostNames: [(name: String, attachment: NetworkAttachment)] {
    network.attachments.flatMap { id, attachment -> [(name: String, attachment: NetworkAttachment)] in
      guard let task = state.tasks[id], !task.isDone else { return [] }
      var names = [task.containerName]
      if mayHaveHostName(task.service), let template = template(of: id), template.hostname != nil,
        let host = state.nodes[task.node],
        let hostname = template.filled(
          for: task, on: host.description,
          serviceLabels: state.services[task.service, \.specification.labels] ?? []
        ).hostname
      {
        names.append(hostname)
      }
      return names.map { ($0, attachment) }
    }
  }

  /// Few services have one, and this is much cheaper than copying each task's template.
  private func mayHaveHostName(_ name: ServiceName) -> Bool {
    let revisions = state.services[name, \.revisions] ?? []
    return revisions.indices.contains { revisions[$0].template.hostname != nil }
  }

  private func records(
    for client: NetworkAttachment, _ targets: [Target],
    _ hostNames: [(name: String, attachment: NetworkAttachment)]
  ) -> SortedMap<String, [IPAddress]> {
    var table = NameTable()
    for target in targets where target.admits(client) {
      let isOwn = target.name.stack == client.service.stack
      let tasks = target.tasks?.map(\.address) ?? [target.address]
      let shared = client.networks.filter { target.networks.isEmpty || target.networks.contains($0) }
      var names = qualified(target.name.service, by: shared)
      names += qualified("\(target.name.stack)_\(target.name.service)", by: shared)
      for alias in target.aliases where client.networks.contains(alias.network) {
        names += qualified(alias.name, by: [alias.network])
      }
      for name in names {
        table.add(name, target.resolvesToTasks ? tasks : [target.address], as: isOwn ? .ownService : .service)
        table.add("tasks." + name, tasks, as: isOwn ? .ownService : .service)
      }
    }
    for (name, task) in hostNames where task.networks.contains(where: client.networks.contains) {
      for name in qualified(name, by: task.networks.filter(client.networks.contains)) {
        table.add(name, [task.address], as: task.service.stack == client.service.stack ? .ownHost : .host)
      }
    }
    return table.records
  }

  /// Docker also answers each name with its network as the domain.
  private func qualified(_ name: String, by networks: [String]) -> [String] {
    [name] + networks.map { "\(name).\($0)" }
  }

  /// `CONTAINER.NETWORK`, as in Docker. A task's container name precedes its `hostname`.
  private func pointers(
    for client: NetworkAttachment, _ hostNames: [(name: String, attachment: NetworkAttachment)]
  ) -> SortedMap<IPAddress, String> {
    var pointers: [IPAddress: String] = [:]
    for (name, task) in hostNames where pointers[task.address] == nil {
      guard let shared = task.networks.first(where: client.networks.contains) else { continue }
      pointers[task.address] = canonicalHostName("\(name).\(shared)")
    }
    return SortedMap(sorting: pointers)
  }
}

/// Collects names. Two stacks on a shared network may both have a `db`: each sees its own.
private struct NameTable {
  /// Earlier cases win. Entries of equal precedence share the name.
  enum Precedence: Comparable { case ownService, ownHost, service, host }

  private var entries: [String: (precedence: Precedence, addresses: [IPAddress])] = [:]

  var records: SortedMap<String, [IPAddress]> { SortedMap(sorting: entries.mapValues { $0.addresses }) }

  mutating func add(_ name: String, _ addresses: [IPAddress], as precedence: Precedence) {
    guard let name = canonicalHostName(name) else { return }
    if let known = entries[name], known.precedence <= precedence {
      guard known.precedence == precedence else { return }
      entries[name] = (precedence, known.addresses + addresses.filter { !known.addresses.contains($0) })
    } else {
      entries[name] = (precedence, addresses)
    }
  }
}

/// The name in lower case; nil if it is not a valid host name.
private func canonicalHostName(_ name: String) -> String? {
  guard isValidHostName(name) else { return nil }
  // A valid name is ASCII, and `lowercased()` looks up each character in Unicode's tables.
  let hasUpperCase = name.utf8.contains { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") }
  return hasUpperCase ? name.lowercased() : name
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
    networkPlanner(for: node, isHealthy: isHealthy, mayServe: mayServe)?.plan
  }

  package func networkPlanner(
    for node: String, isHealthy: (TaskID, NetworkAttachment) -> Bool,
    mayServe: (TaskID, NetworkAttachment) -> Bool
  ) -> NetworkPlanner? {
    guard let network else { return nil }
    var (healthy, uncertain): ([NetworkAttachment], [NetworkAttachment]) = ([], [])
    for (id, attachment) in network.attachments {
      if isHealthy(id, attachment) {
        healthy.append(attachment)
      } else if mayServe(id, attachment) {
        uncertain.append(attachment)
      }
    }
    let provided = providedServices
    let parts = NetworkPlanner.Parts(
      nodes: nodes, services: services, tasks: tasks, oneOffs: oneOffs,
      removedWorkers: network.nodes.keys.filter(isRemovedWorker), providedNames: provided.map { $0.name },
      providedServices: provided.map { $0.service })
    return NetworkPlanner(state: parts, network: network, node: node, healthy: healthy, uncertain: uncertain)
  }
}
