public import Raft

// MARK: One-off containers

extension DesiredTask {
  /// Whether the task is one of `State.oneOffs`.
  public var isOneOff: Bool { slot == 0 }
}

extension State {
  /// The one-off container that the entry at this index added; nil once it has ended.
  public func oneOff(placedAt index: Index) -> DesiredTask? {
    oneOffs.values.first { $0.id.placedAt == index }
  }

  /// The nodes that can run a one-off container of a service, the best first: active ones, then those that have
  /// the service's data, then those that have its image for a task.
  public func oneOffNodes(for name: ServiceName) -> [String] {
    let hosts = tasks(of: name).map(\.node)
    func rank(_ node: Node) -> (Int, Int, Int, String) {
      (
        node.takesTasks ? 0 : 1, pins.previousNode(of: name, slot: 1) == node.name ? 0 : 1,
        hosts.contains(node.name) ? 0 : 1, node.name
      )
    }
    return nodes.values.filter { oneOffRefusal(of: name, on: $0.name) == nil }
      .sorted { rank($0) < rank($1) }.map(\.name)
  }

  /// Why a node cannot run a one-off container of a service; nil if it can.
  public func oneOffRefusal(of name: ServiceName, on node: String) -> String? {
    guard let constraints = services[name]?.specification.placement.constraints else {
      return "there is no service \(name)"
    }
    if let pinned = pins.pinnedNode(of: name), pinned != node {
      return "the data of \(name) is on node \(pinned)"
    }
    if let reason = storage.volumeHold(on: name) { return reason }
    if let volume = awaitedVolume(of: name, revision: services[name]?.revision ?? 0) {
      // The history stores the reason.
      guard case .searched(let source) = volume else { return "\(volume); see `tercet status`" }
      return "the node with the data of volume \(source) is not known yet; see `tercet status`"
    }
    if services[name].map({ storage.mountsStaleCopy($0.specification.template, on: node) }) == true {
      return "node \(node) has not set its old data aside yet"
    }
    if let reason = oneOffRefusal(on: node) { return reason }
    return constraints.first { nodes[node]?.satisfies([$0]) != true }.map {
      "node \(node) does not fit \($0)"
    }
  }

  private func oneOffRefusal(on name: String) -> String? {
    guard let node = nodes[name] else { return "there is no node \(name)" }
    guard node.description.runsContainers else { return "node \(name) runs no containers" }
    guard node.health == .ready else { return "node \(name) is lost" }
    return network?.addressShortage(on: name, adding: 1).map { "node \(name) \($0)" }
  }

  mutating func change(_ change: OneOffChange) -> Outcome {
    let id = log.taskID(0)
    switch change {
    case .run(let name, let node):
      if let reason = oneOffRefusal(of: name, on: node) { return .refused(reason: reason) }
      let revision = services[name]?.revision ?? 0
      let task = DesiredTask(id: id, service: name, slot: 0, node: node, revision: revision, attempt: 0)
      oneOffs[id] = task
      attach(task, to: services[name]?.specification.template.networks(inStack: name.stack) ?? [])
      storage.recordCommand(of: name, on: node)
    case .attach(let node, let networks):
      guard network?.isActive == true else { return .refused(reason: "the cluster network is not active") }
      guard let first = networks.first else { return .refused(reason: "no network was named") }
      if let reason = oneOffRefusal(on: node) { return .refused(reason: reason) }
      // No service has such a name. The stack decides whose `db` the container sees.
      let name = ServiceName(stack: owner(ofNetwork: first) ?? "", service: "docker run")
      let task = DesiredTask(id: id, service: name, slot: 0, node: node, revision: 0, attempt: 0)
      oneOffs[id] = task
      attach(task, to: networks)
    case .end(let ids):
      // The node then reports their addresses as unused.
      for id in ids { oneOffs[id] = nil }
    }
    return .accepted
  }

  /// The stack that the network is named after, or else the only one that uses it.
  private func owner(ofNetwork network: String) -> String? {
    let names = Set(services.onNetwork(network).map(\.stack)).sorted()
    return names.last { network.hasPrefix($0 + "_") } ?? (names.count == 1 ? names[0] : nil)
  }
}
