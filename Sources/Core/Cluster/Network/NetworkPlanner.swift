/// Derives a node's `NetworkPlan` from the state and from which tasks are healthy.
struct NetworkPlanner {
  let state: State
  let network: ClusterNetwork
  let node: String
  let healthy: [NetworkAttachment]

  /// Anything with a service address.
  private struct Target {
    var name: ServiceName
    var address: IPv4
    /// Empty: its own stack.
    var networks: [String]
    var aliases: [NetworkAlias]
    var resolvesToTasks = false
    /// Nil for a provided service.
    var tasks: [NetworkAttachment]?

    func admits(_ client: NetworkAttachment) -> Bool {
      networks.isEmpty
        ? client.service.stack == name.stack : networks.contains(where: client.networks.contains)
    }
  }

  var plan: NetworkPlan? {
    let hosts = network.nodes.filter { !state.isRemovedWorker($0.0) }.compactMap { name, pool in
      state.nodes[name, \.description.address].map {
        NetworkPlan.Host(name: name, address: $0, subnet: pool.subnet, publicKey: network.publicKeys[name])
      }
    }
    guard let own = hosts.first(where: { $0.name == node }) else { return nil }
    let local = network.attachments.filter { $1.node == node }
    let clients = local.map(\.1)
    let targets = targets
    // Most services have the same networks, and so the same clients.
    var admitted: [[String]: [IPv4]] = [:]
    func admittedClients(of target: Target) -> [IPv4] {
      let key = [target.name.stack] + target.networks
      if admitted[key] == nil { admitted[key] = clients.filter(target.admits).map(\.address) }
      return admitted[key] ?? []
    }
    return NetworkPlan(
      topology: .init(
        settings: network.settings, range: network.range, serviceRange: network.servicePool.subnet,
        local: own,
        peers: hosts.filter { $0.name != node }, encryption: network.encryption),
      tasks: local.map(\.0), segments: segments(of: clients),
      services: targets.map {
        .init(
          address: $0.address, clients: admittedClients(of: $0),
          datagramTargets: nearest($0.tasks ?? []).map(\.address))
      },
      views: views(of: clients, targets),
      clientsWithNameServers: local.filter { id, _ in template(of: id)?.nameServers.isEmpty == false }
        .map(\.1.address))
  }

  private var targets: [Target] {
    let healthy = Dictionary(grouping: healthy, by: \.service)
    let services = state.services.compactMap { name, service -> Target? in
      guard let address = network.serviceAddresses[name] else { return nil }
      let endpoint = service.specification.endpoint
      let tasks = healthy[name] ?? []
      // During an update that changes networks, clients on the old ones are served until the last old task is gone.
      let own = service.specification.template.networks(inStack: name.stack)
      let networks = own + tasks.flatMap(\.networks).filter { !own.contains($0) }
      return Target(
        name: name, address: address, networks: networks, aliases: endpoint?.aliases ?? [],
        resolvesToTasks: endpoint?.resolvesToTasks ?? false, tasks: tasks)
    }
    return services
      + state.providedServices.compactMap { name, service in
        network.serviceAddresses[name].map {
          Target(name: name, address: $0, networks: service.networks, aliases: service.aliases)
        }
      }
  }

  private func nearest(_ tasks: [NetworkAttachment]) -> [NetworkAttachment] {
    let inZone = tasks.filter { state.nodes[$0.node, \.zone] == state.nodes[node, \.zone] }
    return inZone.isEmpty ? tasks : inZone
  }

  private func segments(of clients: [NetworkAttachment]) -> [[IPv4]] {
    var members = SortedMap<String, [IPv4]>()
    for name in clients.flatMap(\.networks) { members[name] = [] }
    for attachment in network.attachments.values {
      for name in attachment.networks { members.update(name) { $0.append(attachment.address) } }
    }
    return members.values
  }

  private func template(of id: TaskID) -> TaskTemplate? {
    state.tasks[id].flatMap { task in state.services[task.service, { $0.template(of: task.revision) }] ?? nil
    }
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
        views.append(
          (client, .init(clients: [client.address], records: records(for: client, targets, hostNames))))
      }
    }
    return views.map(\.view)
  }

  /// The container name and `hostname` of each task.
  private var hostNames: [(name: String, attachment: NetworkAttachment)] {
    network.attachments.flatMap { id, attachment -> [(name: String, attachment: NetworkAttachment)] in
      guard let task = state.tasks[id], !task.isDone else { return [] }
      var names = [task.containerName]
      if let template = template(of: id), template.hostname != nil, let host = state.nodes[task.node],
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

  private func records(
    for client: NetworkAttachment, _ targets: [Target],
    _ hostNames: [(name: String, attachment: NetworkAttachment)]
  ) -> SortedMap<String, [IPv4]> {
    var table = NameTable()
    for target in targets where target.admits(client) {
      let isOwn = target.name.stack == client.service.stack
      let tasks = target.tasks?.map(\.address) ?? [target.address]
      let aliases = target.aliases.filter { client.networks.contains($0.network) }.map(\.name)
      for name in [target.name.service, "\(target.name.stack)_\(target.name.service)"] + aliases {
        table.add(name, target.resolvesToTasks ? tasks : [target.address], as: isOwn ? .ownService : .service)
        table.add("tasks." + name, tasks, as: isOwn ? .ownService : .service)
      }
    }
    for (name, task) in hostNames where task.networks.contains(where: client.networks.contains) {
      table.add(name, [task.address], as: task.service.stack == client.service.stack ? .ownHost : .host)
    }
    return table.records
  }
}

/// Collects names. Two stacks on a shared network may both have a `db`: each sees its own.
private struct NameTable {
  /// Earlier cases win. Entries of equal precedence share the name.
  enum Precedence: Comparable { case ownService, ownHost, service, host }

  private(set) var records = SortedMap<String, [IPv4]>()
  private var precedences = SortedMap<String, Precedence>()

  mutating func add(_ name: String, _ addresses: [IPv4], as precedence: Precedence) {
    guard isValidHostName(name) else { return }
    let name = name.lowercased()
    if let known = precedences[name], known <= precedence {
      guard known == precedence else { return }
      records.update(name) { known in known += addresses.filter { [known] in !known.contains($0) } }
    } else {
      precedences[name] = precedence
      records[name] = addresses
    }
  }
}

extension State {
  /// A node's part of the cluster network; nil if it has none.
  ///
  /// - Parameter isHealthy: whether an attached task may get traffic.
  public func networkPlan(for node: String, isHealthy: (TaskID, NetworkAttachment) -> Bool) -> NetworkPlan? {
    guard let network else { return nil }
    let healthy = network.attachments.filter(isHealthy).map(\.1)
    return NetworkPlanner(state: self, network: network, node: node, healthy: healthy).plan
  }
}
