// MARK: Nodes

extension State {
  /// The description to record for a reporting node. Its guard's key stays until it reports another.
  public func description(from report: Report) -> NodeDescription {
    var description = report.description
    let isUsable = report.guardKey.count == IngressPlan.guardKeyBytes
    description.guardKey = isUsable ? report.guardKey : nodes[description.name]?.description.guardKey ?? []
    return description
  }

  mutating func register(_ description: NodeDescription) -> Outcome {
    guard isValidName(description.name), isValidName(description.zone) else {
      return .refused(
        reason: "\(description.name) in zone \(description.zone) is not a valid name for a node")
    }
    if let known = nodes[description.name], known.description == description { return .unchanged }
    if let diagnostic = nodes.diagnostic(of: description) { return .refused(reason: diagnostic) }
    var node = nodes[description.name] ?? Node(description: description)
    let old = node.description.address
    node.description = description
    nodes[description.name] = node
    if description.isManager { follow(description, from: old) }
    setCache(of: description)
    allocateAddresses()
    return .accepted
  }

  /// A node that returns later registers again. Tasks of global services are removed with the node. Finished
  /// tasks of other services stay recorded, so that they do not run again.
  mutating func forget(node name: String) -> Outcome {
    guard nodes[name] != nil else { return .unchanged }
    if let diagnostic = diagnosticForForgetting(name) { return .refused(reason: diagnostic) }
    nodes[name] = nil
    let ending = tasks.values.filter { $0.node == name && (!$0.isDone || isGlobal($0.service)) }
    for task in ending { tasks[task.id] = nil }
    setServiceCaches()
    caches.removeAll { _, cache in cache.node == name }
    trimPurges()
    allocateAddresses()
    return .accepted
  }

  /// Why a node cannot be forgotten; nil when it can.
  public func diagnosticForForgetting(_ name: String) -> String? {
    guard let node = nodes[name] else { return nil }
    guard node.health == .lost else { return "node \(name) is reachable; only a lost node can be forgotten" }
    if let reason = pins.pinConflict(ofForgetting: name) { return reason }
    if let task = tasks.values.first(where: {
      $0.node == name && !$0.isDone && !isGlobal($0.service) && !isJob($0.service)
    }) {
      return "\(task.containerName) has not moved off node \(name) yet"
    }
    if let database = databases.values.first(where: { $0.members.contains(name) }) {
      return "database \(database.specification.name) has a copy on node \(name) and depends on it"
    }
    return nil
  }

  private func isGlobal(_ service: ServiceName) -> Bool {
    if case .global? = services[service]?.specification.mode { true } else { false }
  }

  /// Whether the database lacks something while it has one copy.
  public func expectsSecondary(_ database: Database) -> Bool {
    database.specification.zones.count > 1 && !nodes.hasOneManager
  }
}

extension NodeMap {
  public func hasReadyManager(besides node: String) -> Bool {
    values.contains { $0.name != node && $0.description.isManager && $0.health == .ready }
  }

  /// Whether the cluster has only one machine, workers aside. A database then has no secondary,
  /// whatever zones it names, and that is no problem.
  public var hasOneManager: Bool {
    values.count { $0.description.isManager && $0.isRemovedManager == nil } == 1
  }

  /// Why a node's description is refused; nil if it is valid. Of two caches with one name, only one would get
  /// purges.
  public func diagnostic(of description: NodeDescription) -> String? {
    guard let cache = description.cache,
      let holder = values.first(where: {
        $0.name != description.name && $0.description.cache == cache
      })
    else { return nil }
    return "node \(description.name) calls its cache \(cache), as node \(holder.name) does; "
      + "give each a name of its own (varnish.name in tercetd.yaml)"
  }

  mutating func setAvailability(_ name: String, _ availability: Node.Availability) -> Outcome {
    guard let node = self[name] else { return .refused(reason: "there is no node \(name)") }
    guard node.availability != availability || node.isDrainedForShutdown == true else { return .unchanged }
    update(name) {
      $0.availability = availability
      $0.isDrainedForShutdown = nil
      if availability == .active { $0.allowsDowntime = nil }
    }
    return .accepted
  }

  mutating func drainAcceptingDowntime(_ name: String) -> Outcome {
    let outcome = setAvailability(name, .drained)
    guard let node = self[name], node.allowsDowntime == nil else { return outcome }
    update(name) { $0.allowsDowntime = true }
    return .accepted
  }

  /// A start undoes only the drain of a shutdown, never an operator's.
  mutating func setShutdown(_ name: String, _ isShuttingDown: Bool) -> Outcome {
    guard let node = self[name] else { return .refused(reason: "there is no node \(name)") }
    guard isShuttingDown ? node.availability == .active : node.isDrainedForShutdown == true else {
      return .unchanged
    }
    update(name) {
      ($0.availability, $0.isDrainedForShutdown) = isShuttingDown ? (.drained, true) : (.active, nil)
    }
    return .accepted
  }

  mutating func setHealth(_ name: String, _ health: Node.Health) -> Outcome {
    guard let node = self[name] else { return .refused(reason: "there is no node \(name)") }
    guard node.health != health else { return .unchanged }
    update(name) { $0.health = health }
    return .accepted
  }
}

extension State {
  /// The drained nodes whose work may be down with them.
  package var nodesAllowingDowntime: Set<String> {
    Set(nodes.values.filter { $0.availability == .drained && $0.allowsDowntime != nil }.map(\.name))
  }
}
