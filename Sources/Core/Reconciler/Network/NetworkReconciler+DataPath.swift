import Cluster

extension NetworkReconciler {
  /// The steps of the data path that must work now; nil while the node's network is not set up.
  ///
  /// - Parameter others: the reports of the nodes that were heard recently.
  func dataPathTargets(_ state: State, others: [Report], _ facts: LocalFacts) -> DataPathTargets? {
    guard state.hasActiveNetwork, let plan = network.applied,
      plan.topology.settings == state.network?.settings
    else { return nil }
    let service = [plan.topology.serviceRange.probeServiceAddress]
    var addresses = SortedMap<DataPathStep, [IPAddress]>()
    addresses[.name] = service
    if facts.balancing?.routing?.gateway != nil || facts.isBalancerDown { addresses[.service] = service }
    for name in state.databases.keys {
      if let address = address(ofDatabase: name, state, others: others, facts) {
        addresses[.database(name)] = [address]
      }
    }
    for report in others {
      let name = report.description.name
      guard let subnet = probedSubnet(of: name, report.network, plan, state) else { continue }
      // Real tasks are preferred to the peer's probe, because Docker has firewall rules for each container's address.
      let tasks = report.lacksEngine ? [] : Self.someAddresses(of: report.tasks, state)
      addresses[.peer(name)] = tasks.isEmpty ? [subnet.probeAddress] : tasks
    }
    return DataPathTargets(
      subnet: plan.topology.local.subnet, mtu: plan.topology.settings.mtu, addresses: addresses)
  }

  /// The database's address, or nil unless the node's HAProxy leads to a primary that takes connections.
  private func address(ofDatabase name: String, _ state: State, others: [Report], _ facts: LocalFacts)
    -> IPAddress?
  {
    guard let database = state.databases[name], let service = database.serviceName,
      let primary = database.primary,
      let address = state.network?.serviceAddresses[service], let routes = facts.balancing?.routing?.databases
    else { return nil }
    let text = address.description
    guard routes.first(where: { $0.address == text })?.primary == primary else { return nil }
    let servers =
      primary == node ? facts.databases : others.first { $0.description.name == primary }?.databases ?? []
    return servers.contains { $0.database == name && $0.acceptsClients } ? address : nil
  }

  /// The peer's subnet, or nil for a peer that runs no probe, and so may drop ours.
  private func probedSubnet(
    of peer: String, _ theirs: NetworkReport?, _ plan: NetworkPlan, _ state: State
  ) -> IPPrefix? {
    guard let host = plan.topology.peers.first(where: { $0.name == peer }),
      state.nodes[peer]?.health == .ready,
      let theirs, theirs.settings == plan.topology.settings,
      theirs.isEncrypted == (plan.topology.encryption == .on),
      let probe = theirs.dataPath, probe.error == nil
    else { return nil }
    return host.subnet
  }

  /// The addresses of the first three tasks that serve.
  private static func someAddresses(of tasks: [TaskReport], _ state: State) -> [IPAddress] {
    guard let attachments = state.network?.attachments else { return [] }
    var addresses: [IPAddress] = []
    for report in tasks where addresses.count < 3 && report.phase == .serving {
      if let address = attachments[report.task]?.address { addresses.append(address) }
    }
    return addresses
  }
}

extension Database {
  /// The name of the database's service address; nil if it has none.
  var serviceName: ServiceName? { specification.service.map { ServiceName(stack: stack, service: $0.name) } }
}

extension DataPathReport {
  /// The report without the results of steps that are no longer probed.
  func limited(to targets: DataPathTargets?) -> DataPathReport? {
    targets.map { targets in
      DataPathReport(
        passed: passed.filter(targets.addresses.has),
        faults: faults.filter { targets.addresses.has($0.step) },
        error: error)
    }
  }
}
