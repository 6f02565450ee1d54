// MARK: Changes of the cluster network

extension State {
  mutating func change(_ change: NetworkChange) -> Outcome {
    switch change {
    case .enable(let settings): return enableNetwork(settings)
    case .disable:
      guard network != nil else { return .unchanged }
      if let reason = networkUse ?? services.forwardedPortUse { return .refused(reason: reason) }
      if let volume = sharedVolumes.values.first {
        return SharingRefusal(.noNetwork, volume: volume.source).outcome
      }
      network = nil
    case .join: return joinNetwork()
    case .activate(let settings):
      guard network?.settings == settings else {
        return .refused(reason: "the network settings have changed")
      }
      network?.isActive = true
    case .encrypt(let isOn):
      guard let encryption = network?.encryption else {
        return .refused(reason: "the cluster network is not enabled; run `tercet network enable` first")
      }
      guard isOn == (encryption == .off) else { return .unchanged }
      network?.encryption = isOn ? .preparing : .off
      network?.publicKeys = SortedMap()
    case .publicKey(let node, let key):
      guard let known = network, known.encryption != .off, known.nodes.has(node),
        !known.publicKeys.contains(where: { $0 != node && $1 == key })
      else { return .refused(reason: "node \(node) needs no key, or has another node's") }
      network?.publicKeys[node] = key
    case .startEncryption:
      guard network?.encryption == .preparing else { return .unchanged }
      network?.encryption = .on
    case .release(let released):
      for task in released where !tasks.has(task) && !oneOffs.has(task) { network?.attachments[task] = nil }
      if network?.internalNetworks.isEmpty == false { updateInternalNetworks() }
    }
    return .accepted
  }

  private mutating func enableNetwork(_ settings: NetworkSettings) -> Outcome {
    guard network?.settings != settings else { return .unchanged }
    guard let new = ClusterNetwork(settings) else { return .refused(reason: settings.error ?? "") }
    if networkUse != nil, featureLevel >= .changesMTU, network?.range == new.range,
      network?.settings.port == settings.port
    {
      network?.settings.mtu = settings.mtu
      return .accepted
    }
    if let reason = networkUse ?? conflict(with: new) { return .refused(reason: reason) }
    // New settings must not turn encryption off.
    let old = network
    let encryption = old?.encryption ?? (featureLevel >= .encryptsNewNetworks ? .on : .off)
    network = new
    network?.encryption = encryption
    network?.publicKeys = old?.publicKeys ?? SortedMap()
    allocateAddresses()
    return .accepted
  }

  private var networkUse: String? {
    network?.attachments.values.first.map {
      "the cluster network \(network?.settings.range ?? "") is in use by \($0.service); "
        + "remove all services or scale them to 0 before changing it"
    }
  }

  private func conflict(with new: ClusterNetwork) -> String? {
    for node in nodes.values where IPAddress(ipv4: node.description.address).map(new.range.contains) == true {
      return "the range \(new.range) overlaps the address of node \(node.name), \(node.description.address); "
        + "choose another with `tercet network enable --range`"
    }
    if let reason = ingresses.conflict(with: new.range) { return reason }
    guard services.count + providedServices.count <= new.servicePool.capacity else {
      return "the range \(new.range) is too small for the cluster's services; choose a larger one"
    }
    return new.portConflict(services.values.map(\.specification), databases.values.map(\.specification))
  }

  private mutating func joinNetwork() -> Outcome {
    guard network?.isActive == true else {
      return .refused(reason: "the cluster network is not active; run `tercet network enable` first")
    }
    let pending = servicesOutsideNetwork
    if let name = pending.first(where: { services[$0]?.rollout?.isPaused == true }) {
      return .refused(reason: "the rollout of \(name) is paused; deploy its stack again first")
    }
    let ready = pending.filter { services[$0]?.rollout?.isMoving != true }
    for name in ready {
      services.update(name) { $0.begin($0.specification.template, at: appliedIndex, level: featureLevel) }
    }
    return ready.isEmpty ? .unchanged : .accepted
  }

  /// The services with tasks that `NetworkChange.join` replaces. Jobs with a finished task are left out: a new
  /// revision would run it again.
  public var servicesOutsideNetwork: [ServiceName] {
    guard let network else { return [] }
    return services.keys.filter { name in
      let own = tasks(of: name)
      return !isJob(name) && !own.contains(where: \.isDone)
        && own.contains { network.attachments[$0.id]?.isTransitional != false }
    }
  }
}

// MARK: Allocation

extension PlanningState {
  /// The names that databases and purgers provide.
  public var providedServices: [(name: ServiceName, service: ProvidedService)] {
    let ofDatabases = databases.values.flatMap { database in
      database.specification.providedServices.map { (database.stack, $0) }
    }
    return (ofDatabases + purgers.map { ($0, $1.service) }).map {
      (ServiceName(stack: $0, service: $1.name), $1)
    }
  }

  /// Whether database connections and forwarded requests take the tunnel, and fail without it.
  public var confinesTraffic: Bool { network?.encryption ?? .off != .off }

  /// The address at which a node's load balancer reaches the database servers of `host`. A host without Docker and
  /// HAProxy has no tunnel.
  public func databaseAddress(of host: Node, from node: String) -> String {
    guard confinesTraffic, host.name != node, let pool = network?.nodes[host.name] else {
      return host.description.address
    }
    return pool.subnet.gateway.description
  }

  /// The addresses from which the cluster's containers reach a database server: their own, and their nodes'.
  public var ownNetworks: [IPPrefix] {
    (network.map { [$0.range] } ?? [])
      + nodes.values.filter { !isRemovedNode($0.name) }.compactMap { IPAddress($0.description.address) }.map {
        IPPrefix($0)
      }
  }
}

extension State {
  mutating func allocateAddresses() {
    guard network != nil else { return }
    let known = nodes
    let names = serviceNames
    network?.allocate(to: known, and: names)
    updateInternalNetworks()
  }

  /// Gives a new task its address. `addressShortage` has been checked.
  mutating func attach(_ task: DesiredTask, to own: [String]) {
    guard var network, network.isActive, var pool = network.nodes[task.node] else { return }
    guard let address = pool.next(besides: network.attachments.values.lazy.map(\.address)) else {
      preconditionFailure("a task is assigned only to a node with a free address")
    }
    let id = task.id
    let isTransitional = tasks.values.contains { other in
      other.id != id && !other.isDone && !network.attachments.has(other.id)
        && networks(of: other).contains(where: own.contains)
    }
    network.nodes[task.node] = pool
    network.attachments[id] = NetworkAttachment(
      address: address, node: task.node, service: task.service, networks: own, isTransitional: isTransitional)
    self.network = network
  }

  func networks(of task: DesiredTask) -> [String] {
    services[task.service]?.template(of: task.revision)?.networks(inStack: task.service.stack) ?? []
  }
}

extension ClusterNetwork {
  /// Gives new nodes a subnet and new services an address, and frees those of removed ones.
  fileprivate mutating func allocate(to known: NodeMap, and names: [ServiceName]) {
    nodes.removeAll { name, _ in !known.has(name) }
    publicKeys.removeAll { name, _ in !known.has(name) }
    attachments.removeAll { !known.has($1.node) }
    for (name, node) in known where !nodes.has(name) {
      guard node.description.runsContainers || node.description.runsBalancer else { continue }
      nodes[name] = freeSubnet.map { AddressPool(subnet: $0) }
    }
    guard serviceAddresses.keys != names else { return }
    // Both sets are looked up only, never iterated.
    let kept = Set(names)
    serviceAddresses.removeAll { name, _ in !kept.contains(name) }
    var taken = Set(serviceAddresses.values)
    for name in names where !serviceAddresses.has(name) {
      guard let address = servicePool.next(besides: taken) else { continue }
      serviceAddresses[name] = address
      taken.insert(address)
    }
  }

  /// Why a node cannot address so many more tasks, to follow its name; nil if it can.
  ///
  /// - Parameter attached: the number of the node's attachments, if the caller has counted them.
  public func addressShortage(on node: String, adding count: Int, attached: Int? = nil) -> String? {
    guard isActive else { return nil }
    guard let capacity = nodes[node]?.capacity else {
      return "has no subnet: the cluster network holds \(ClusterNetwork.maximumNodes) nodes"
    }
    let used = attached ?? attachments.values.count { $0.node == node }
    return used + count > capacity ? "has used all \(capacity) addresses of its subnet" : nil
  }

  /// The task's interface, or nil for a task that is not on the cluster network.
  public func interface(of task: TaskID) -> TaskInterface? {
    guard let attachment = attachments[task],
      let subnet = nodes[attachment.node]?.subnet
    else { return nil }
    return TaskInterface(
      address: attachment.address, subnet: subnet, mtu: settings.mtu,
      isTransitional: attachment.isTransitional)
  }
}

extension DatabaseSpecification {
  var providedServices: [ProvidedService] { service.map { [$0, $0.replica] } ?? [] }
}
