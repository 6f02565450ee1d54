extension Stack {
  /// The names that its databases and its purger provide.
  public var providedServices: [ProvidedService] {
    databases.flatMap(\.providedServices) + (purger.map { [$0.service] } ?? [])
  }

  fileprivate var aliases: [NetworkAlias] {
    services.flatMap { $0.endpoint?.aliases ?? [] } + providedServices.flatMap(\.aliases)
  }

  /// Why a cluster without an active network cannot run it; nil if it can.
  public var refusalWithoutNetwork: String? {
    if hasRoutes { return "a route needs the cluster network; run `tercet network enable` first" }
    return (providedServices.first?.name ?? aliases.first?.name).map {
      "the name \($0) needs the cluster network; run `tercet network enable` first"
    }
  }
}

extension State {
  /// Why the cluster network cannot serve a stack; nil if it can.
  func networkRefusal(of stack: Stack) -> String? {
    if network?.isActive != true, let refusal = stack.refusalWithoutNetwork { return refusal }
    if let alias = stack.aliases.first(where: { !isValidHostName($0.name) }) {
      return "the alias \(alias.name) is not a valid host name"
    }
    let ports = stack.services.compactMap(\.endpoint).flatMap { $0.httpPorts + $0.tcpPorts }
    guard ports.allSatisfy((1...65_535).contains) else { return "a port is not from 1 to 65535" }
    return nameConflict(in: stack) ?? replacementRefusal(of: stack) ?? purgerRefusal(of: stack)
      ?? clientRefusal(of: stack)
      ?? network?.portConflict(stack.services, stack.databases)
  }

  private func nameConflict(in stack: Stack) -> String? {
    // A database that is no longer in the file stays, with its name.
    let kept = databases.values.filter { known in
      known.stack == stack.name && !stack.databases.contains { $0.name == known.specification.name }
    }
    var names = stack.services.map(\.name)
    for name in (stack.providedServices + kept.flatMap(\.specification.providedServices)).map(\.name) {
      guard isValidName(name) else { return "\(name) is not a valid name for a service" }
      guard !names.contains(name) else {
        return
          "the name \(name) is used twice in stack \(stack.name), once by a database or the purger; rename one"
      }
      names.append(name)
    }
    guard let network else { return nil }
    let others = network.serviceAddresses.keys.count { $0.stack != stack.name }
    guard others + names.count > network.servicePool.capacity else { return nil }
    return
      "the cluster network has addresses for \(network.servicePool.capacity) services; remove unused ones"
  }

  /// Database images keep their data in a volume even where the stack file names none, so any task counts.
  private func replacementRefusal(of stack: Stack) -> String? {
    for database in stack.databases {
      for provided in database.providedServices {
        let name = ServiceName(stack: stack.name, service: provided.name)
        guard let service = services[name], service.specification.mode != .replicated(0) else { continue }
        return
          "database \(database.name) cannot replace \(name), which is running with its own data. To migrate: "
          + "deploy the database without `service:`, stop the writers, copy the data with pg_dump and pg_restore, "
          + "run `tercet scale \(name)=0`, and deploy this file again"
      }
    }
    return nil
  }

  /// Tasks from before the cluster network cannot resolve a provided name. A changed service gets new ones.
  private func clientRefusal(of stack: Stack) -> String? {
    let known = providedServices.filter { $0.name.stack == stack.name }.map(\.service.name)
    guard let new = stack.providedServices.first(where: { !known.contains($0.name) }) else { return nil }
    let outside = stack.services.first { service in
      let name = ServiceName(stack: stack.name, service: service.name)
      return services[name]?.specification.template == service.template
        && tasks(of: name).contains { !$0.isDone && network?.attachments.has($0.id) != true }
    }
    return outside.map {
      "the tasks of \($0.name) cannot reach \(new.name) yet; run `tercet network join` first"
    }
  }

  private func purgerRefusal(of stack: Stack) -> String? {
    guard let purger = stack.purger else { return nil }
    guard stack.services.contains(where: { $0.name == purger.cache }) else {
      return "the purger's cache \(purger.cache) is not a service of stack \(stack.name)"
    }
    if let diagnostic = PurgeHeaders.diagnostic(ofList: purger.headers ?? []) {
      return "the purger's headers: \(diagnostic)"
    }
    return (1...65_535).contains(purger.port) ? nil : "the purger's port is not from 1 to 65535"
  }
}

extension ClusterNetwork {
  func portConflict(_ services: [Service], _ databases: [DatabaseSpecification]) -> String? {
    let reserved = Self.proxyPort...Self.resolverPort
    for service in services {
      for port in service.template.ports
      where reserved.contains(port.published) || (port.transport == .udp && port.published == settings.port) {
        return "the cluster network needs port \(port.published), which service \(service.name) publishes; "
          + "publish another"
      }
      let guards = IngressPlan.guardPort
      if service.template.ports.contains(where: { $0.isForwarded && $0.published == guards }) {
        return "the nodes need UDP port \(guards), which service \(service.name) publishes; publish another"
      }
    }
    return databases.first { reserved.contains($0.port) }.map {
      "the cluster network needs port \($0.port) of database \($0.name)"
    }
  }
}
