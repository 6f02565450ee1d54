import Cluster

// MARK: Service addresses

extension BalancingPlanner {
  /// The routing, or nil until the network is active: its range may overlap the host's.
  var routing: ServiceRouting? {
    guard let network = state.network, network.isActive, let subnet = network.nodes[node]?.subnet else {
      return nil
    }
    let peers = network.nodes.compactMap { name, pool -> ServiceRouting.Peer? in
      guard name != node, state.nodes.runsBalancer(name), !state.isRemovedNode(name)
      else { return nil }
      return .init(
        name: name, gateway: pool.subnet.gateway.description,
        isInSameZone: state.nodes[name]?.zone == state.nodes[node]?.zone)
    }
    return ServiceRouting(
      gateway: subnet.gateway.description, peers: peers,
      services: state.services.keys.compactMap { route(to: $0, network) },
      databases: state.databases.values.compactMap { route(to: $0, network) },
      purgers: state.purgers.compactMap { stack, purger in
        network.route(stack, purger.service.name).map {
          .init(name: $0.name, address: $0.address, stack: stack)
        }
      }, probe: .init(address: network.servicePool.subnet.probeServiceAddress, server: subnet.probeAddress),
      tolerance: state.settings.tolerance)
  }

  private func route(to name: ServiceName, _ network: ClusterNetwork) -> ServiceRouting.ServiceRoute? {
    guard let route = network.route(name.stack, name.service),
      var protocols = state.services[name]?.specification.declaredProtocols
    else { return nil }
    if let purger = state.purgers[name.stack], purger.cache == name.service { protocols[purger.port] = .http }
    let servers = containers.compactMap { container -> Balancing.Server? in
      let isDesired = state.tasks[container.task].map { $0.service == name && $0.node == node } == true
      return isDesired || orphan(container, of: name) != nil ? container.server(at: 0) : nil
    }
    var result = ServiceRouting.ServiceRoute(
      name: route.name, address: route.address, httpPorts: protocols.filter { $1 == .http }.map(\.0),
      tcpPorts: protocols.filter { $1 == .tcp }.map(\.0), servers: servers)
    result.isProxy = state.isProxy(name)
    result.partialPorts = (portSplits[name] ?? []).compactMap { split -> ServiceRouting.PartialPort? in
      let open = servers.filter { server in !split.closedTasks.contains { $0 == server.task } }
      guard open.count < servers.count || !split.closedPeers.isEmpty else { return nil }
      return .init(port: split.port, servers: open.map(\.name), closedPeers: split.closedPeers)
    }
    return result
  }

  private func route(to database: Database, _ network: ClusterNetwork) -> ServiceRouting.DatabaseRoute? {
    guard let service = database.specification.service,
      let route = network.route(database.stack, service.name),
      let replica = network.route(database.stack, service.replica.name)
    else { return nil }
    let servers = state.nodes.values.filter {
      $0.description.runsDatabases || database.members.contains($0.name)
    }
    .map {
      Balancing.Server(
        name: $0.name, address: state.databaseAddress(of: $0, from: node), port: database.specification.port)
    }
    let (primary, secondary): (String?, String?) =
      switch database.mode {
      // The old primary of a switchover serves until it stops, which may take a checkpoint's time.
      case .sync(let primary, let secondary), .switching(let primary, let secondary): (primary, secondary)
      case .solo(let primary), .syncing(let primary, _): (primary, nil)
      case .stopped(_, let next, _), .promoting(let next, _), .abandoning(let next, _): (nil, next)
      case .waiting, .initializing: (nil, nil)
      }
    return .init(
      name: route.name, address: route.address, replicaAddress: replica.address, servers: servers,
      epoch: database.epoch, primary: primary, secondary: secondary)
  }
}

extension ClusterNetwork {
  /// The address makes the name unique: `a_b/c` and `a/b_c` have the same Swarm name.
  fileprivate func route(_ stack: String, _ service: String) -> (name: String, address: String)? {
    serviceAddresses[ServiceName(stack: stack, service: service)].map {
      let address = $0.description
      return ("\(stack)_\(service)_\(address)", address)
    }
  }
}
