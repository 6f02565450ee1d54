import Cluster

extension NetworkReconciler {
  /// The steps of the data path that must work now; nil while the node's network is not set up.
  ///
  /// - Parameter others: the reports of the nodes that were heard recently.
  func dataPathTargets(_ state: State, others: [Report], _ facts: LocalFacts) -> DataPathTargets? {
    guard let cluster = state.network, cluster.isActive, let topology = network.applied?.topology,
      topology.settings == cluster.settings
    else { return nil }
    let service = topology.serviceRange.probeServiceAddress
    var addresses = SortedMap<DataPathStep, [IPAddress]>()
    addresses[.name] = [service]
    if facts.routing != nil || facts.isBalancerDown { addresses[.service] = [service] }
    for (name, database) in state.databases {
      addresses[.database(name)] = address(of: database, state, others: others, facts).map { [$0] }
    }
    for report in others {
      addresses[.peer(report.description.name)] = taskAddresses(in: report, topology, state)
    }
    return DataPathTargets(subnet: topology.local.subnet, mtu: topology.settings.mtu, addresses: addresses)
  }

  /// Nil unless the node's HAProxy leads to a primary that takes connections.
  private func address(of database: Database, _ state: State, others: [Report], _ facts: LocalFacts)
    -> IPAddress?
  {
    guard let service = database.specification.service, let primary = database.primary,
      let address = state.network?.serviceAddresses[
        ServiceName(stack: database.stack, service: service.name)],
      facts.routing?.databases.first(where: { $0.address == address.description })?.primary == primary
    else { return nil }
    let servers =
      primary == node ? facts.databases : others.first { $0.description.name == primary }?.databases ?? []
    return servers.contains { $0.database == database.specification.name && $0.acceptsClients }
      ? address : nil
  }

  /// Real tasks are preferred to the peer's probe, because Docker has firewall rules for each container's address.
  ///
  /// - Returns: nil for a peer that runs no probe, such as one of an older release, whose filter drops ours.
  private func taskAddresses(in report: Report, _ topology: NetworkPlan.Topology, _ state: State)
    -> [IPAddress]?
  {
    guard let peer = topology.peers.first(where: { $0.name == report.description.name }),
      state.nodes[peer.name, \.health] == .ready, let theirs = report.network,
      theirs.settings == topology.settings, theirs.isEncrypted == (topology.encryption == .on),
      let probe = theirs.dataPath, probe.error == nil
    else { return nil }
    let tasks = report.tasks.lazy.filter { $0.phase == .serving && !report.lacksEngine }
    let addresses = Array(tasks.compactMap { state.network?.attachments[$0.task, \.address] }.prefix(3))
    return addresses.isEmpty ? [peer.subnet.probeAddress] : addresses
  }
}

extension DataPathReport {
  /// Without the results of steps that are no longer probed.
  func limited(to targets: DataPathTargets?) -> DataPathReport? {
    targets.map { targets in
      DataPathReport(
        passed: passed.filter(targets.addresses.has),
        faults: faults.filter { targets.addresses.has($0.step) },
        error: error)
    }
  }
}
