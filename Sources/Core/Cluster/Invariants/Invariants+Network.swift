import Timing

// MARK: The cluster network

extension State {
  func checkNetwork(_ check: InvariantCheck) {
    guard let network else { return }
    let subnets = network.nodes.values.map(\.subnet) + [network.servicePool.subnet]
    check(
      subnets.isUnique && subnets.allSatisfy { network.range.contains($0.gateway) },
      "each node has a subnet of its own within the range")
    check(
      network.nodes.keys.allSatisfy(nodes.has) && network.publicKeys.keys.allSatisfy(nodes.has),
      "only known nodes have a subnet or a key")
    check(
      network.publicKeys.values.isUnique && (network.encryption != .off || network.publicKeys.isEmpty),
      "a node has a key of its own, and only for encryption")
    let provided = providedServices.map(\.name)
    for (name, address) in network.serviceAddresses {
      check(services.has(name) || provided.contains(name), "a service address belongs to a name that exists")
      check(network.servicePool.subnet.contains(address), "a service address is from the services' subnet")
    }
    for (id, attachment) in network.attachments {
      check(
        network.nodes[attachment.node]?.subnet.contains(attachment.address) == true,
        "a task's address is from its node's subnet")
      check(
        tasks[id]?.node ?? oneOffs[id]?.node ?? attachment.node == attachment.node,
        "a task is attached on its own node")
    }
    check(
      (network.serviceAddresses.values + network.attachments.values.map(\.address)).isUnique,
      "no address is given out twice")
  }

  /// New settings make a new network, which is allowed only while no task is attached.
  func checkNetworkTransition(from old: State, _ check: InvariantCheck) {
    guard let before = old.network else { return }
    for (id, attachment) in before.attachments where nodes.has(attachment.node) {
      guard tasks.has(id) || oneOffs.has(id) else { continue }
      check(network?.attachments[id]?.address == attachment.address, "a task keeps its address")
    }
    guard let network, network.settings == before.settings else { return }
    network.nodes.forEachKept(from: before.nodes) { check($0.subnet == $1.subnet, "a node keeps its subnet") }
    network.serviceAddresses.forEachKept(from: before.serviceAddresses) {
      check($0 == $1, "a service keeps its address")
    }
    guard network.isActive else { return }
    for id in tasks.keys where !old.tasks.has(id) {
      check(network.attachments.has(id), "a new task on an active network has an address")
    }
  }
}

// MARK: Ingresses

extension IngressMap {
  func checkInvariants(outside range: IPPrefix?, _ check: InvariantCheck) {
    for ingress in values {
      check(
        (ingress.holder == nil) == (ingress.generation == 0), "an ingress has a holder from generation 1 on")
      if let former = ingress.handover?.node {
        check(
          ingress.holder != nil && ingress.holder != former, "a handover is from another node to the holder")
      }
      if let requested = ingress.requestedHolder {
        check(requested != ingress.holder, "the requested holder is not the holder")
      }
    }
    let addresses = values.flatMap(\.specification.interfaceAddresses)
    check(addresses.map(\.host).isUnique, "an address belongs to one ingress")
    if let range {
      check(conflict(with: range) == nil, "no ingress has an address of the cluster network")
    }
  }
}

extension IngressState {
  /// The guards fence by generation, so two holders must never share one.
  func checkTransition(from old: IngressState, _ check: InvariantCheck) {
    check(
      holder == old.holder ? generation == old.generation : generation > old.generation,
      "an ingress's generation rises exactly when its holder changes")
  }
}
