import Timing

// MARK: Ingresses

extension PlanningState {
  /// The services that publish ports or have routes, of one stack or of all.
  public func publishers(ofStack stack: String?) -> [(name: ServiceName, ports: [Port])] {
    services.keys.compactMap { name -> (name: ServiceName, ports: [Port])? in
      guard name.stack == stack ?? name.stack, services[name]?.isJob == false,
        let ports = services[name]?.specification.visitorPorts, !ports.isEmpty
      else { return nil }
      return (name, ports)
    }
  }

  public func publishesPorts(_ mode: Port.Mode, inStack stack: String) -> Bool {
    publishers(ofStack: stack).contains { $0.ports.contains { $0.mode == mode } }
  }

  /// The nodes that have the programs to serve a stack's published ports, and fit its ingress's constraints.
  public func ingressNodes(ofStack stack: String) -> [Node] {
    let needsBalancer = publishesPorts(.balanced, inStack: stack)
    let constraints = ingresses[stack]?.specification.constraints ?? []
    return nodes.values.filter {
      !isRemovedNode($0.name) && $0.satisfies(constraints)
        && (needsBalancer ? $0.description.runsBalancer : $0.description.runsContainers)
    }
  }
}

extension State {
  mutating func change(ingress stack: String, _ change: IngressChange, proposedAt time: Int64) -> Outcome {
    guard var ingress = ingresses[stack] else {
      return .refused(reason: "stack \(stack) has no ingress; add `x-ingress` to its file")
    }
    switch change {
    case .move(let node):
      if let reason = refusal(ofHolder: node, for: stack) { return .refused(reason: reason) }
      ingress.requestedHolder = node == ingress.holder ? nil : node
    case .decline:
      ingress.requestedHolder = nil
    case .assign(let node, let generation, _, let handover):
      guard generation == ingress.generation, node != ingress.holder, nodes.has(node) else {
        return .refused(reason: "the ingress of \(stack) has changed meanwhile")
      }
      if featureLevel >= .pacesIngresses, let old = ingress.holder {
        let isIntended =
          ingress.requestedHolder == node || nodes[old]?.availability == .drained
          || !ingressNodes(ofStack: stack).contains { $0.name == old }
        ingress.failovers = isIntended ? 0 : ingress.failovers + 1
        if reroutingJobs(ofStack: stack).isEmpty { ingress.countAttempts(1, at: time) }
      }
      ingress.holder = node
      ingress.handover = handover
      ingress.requestedHolder = nil
      // The index keeps it rising when an ingress is removed and added again.
      ingress.generation = max(generation &+ 1, appliedIndex)
    case .rerouted(let generation):
      if generation == ingress.generation { ingress.handover?.isRerouting = false }
    case .steady(let generation):
      if generation == ingress.generation { ingress.failovers = 0 }
    case .endHandover(let generation):
      if generation == ingress.generation { ingress.handover = nil }
    case .probed(let address):
      ingress.unprobedAddresses.removeAll { $0 == address }
    }
    guard ingress != ingresses[stack] else { return .unchanged }
    if ingress.requestedHolder != nil || ingress.holder != ingresses[stack]?.holder {
      record(.init(.ingressMove, stack), isCompleted: ingress.requestedHolder == nil)
    }
    ingresses[stack] = ingress
    return .accepted
  }

  private func refusal(ofHolder name: String, for stack: String) -> String? {
    guard let node = nodes[name] else { return "there is no node \(name)" }
    if let unmet = ingresses[stack]?.specification.constraints?.first(where: { !node.satisfies([$0]) }) {
      return "node \(name) does not fit the ingress's constraint `\(unmet)`"
    }
    guard ingressNodes(ofStack: stack).contains(node) else {
      return "node \(name) does not serve the published ports of stack \(stack)"
    }
    guard node.health == .ready else { return "node \(name) is lost" }
    return node.availability == .active ? nil : "node \(name) is drained; run `tercet activate \(name)` first"
  }
}

extension IngressMap {
  func refusal(of stack: Stack, nodes: NodeMap, range: IPPrefix?) -> String? {
    guard let ingress = stack.ingress else { return nil }
    if let error = ingress.error { return "x-ingress: \(error)" }
    guard stack.services.contains(where: { $0.job == nil && !$0.visitorPorts.isEmpty }) else {
      return "x-ingress: no service of stack \(stack.name) publishes a port"
    }
    for address in ingress.interfaceAddresses {
      guard let owner = owner(of: address, besides: stack.name, nodes: nodes, range: range) else { continue }
      return "x-ingress: \(address.host) belongs to \(owner); choose an unused address"
    }
    return nil
  }

  private func owner(of address: IPPrefix, besides stack: String, nodes: NodeMap, range: IPPrefix?) -> String?
  {
    for node in nodes.values where IPPrefix(node.description.address)?.address == address.address {
      return "node \(node.name)"
    }
    if let range, range.contains(address.address) { return "the cluster network's range, \(range)" }
    for (other, ingress) in self where other != stack {
      if ingress.specification.interfaceAddresses.contains(where: { $0.address == address.address }) {
        return "stack \(other)"
      }
    }
    return nil
  }

  func conflict(with range: IPPrefix) -> String? {
    for (stack, ingress) in self {
      for address in ingress.specification.interfaceAddresses
      where range.contains(address.address) {
        return "the range \(range) contains \(address.host), the ingress of stack \(stack); "
          + "choose another with `tercet network enable --range`"
      }
    }
    return nil
  }

  /// Deploys the stack's ingress, and returns whether anything changed. The holder stays when the addresses
  /// change.
  mutating func deploy(_ stack: Stack, at level: FeatureLevel) -> Bool {
    guard self[stack.name]?.specification != stack.ingress else { return false }
    let old = self[stack.name]
    self[stack.name] = stack.ingress.map { specification in
      var new = IngressState(
        specification: specification, holder: old?.holder, generation: old?.generation ?? 0)
      guard let old else { return new }
      if specification.rateLimit != nil { new.attemptMilliseconds = old.attemptMilliseconds }
      if old.handover?.isRerouting == true { new.handover = old.handover }
      if specification.addresses != old.specification.addresses { new.handover?.nextHops = [] }
      return new
    }
    if let old, level >= .probesAddresses {
      update(stack.name) { $0.noteUnprobed(after: old) }
    }
    return true
  }
}
