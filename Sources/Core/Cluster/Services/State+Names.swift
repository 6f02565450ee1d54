extension State {
  /// Why the stack cannot have one of its new names; nil if it can. A name that it has already is not checked, so
  /// that a stack from an earlier release stays deployable.
  func nameRefusal(of stack: Stack) -> String? {
    guard featureLevel >= .checksSwarmNames else { return nil }
    let known = Set(serviceNames)
    // Neither Swarm nor DNS tells names apart by their case. The map is looked up only, never iterated.
    let others = Dictionary(grouping: serviceNames.filter { $0.stack != stack.name }) {
      $0.swarmName.lowercased()
    }
    for service in stack.services.map(\.name) + stack.providedServices.map(\.name) {
      let name = ServiceName(stack: stack.name, service: service)
      guard !known.contains(name) else { continue }
      if let other = others[name.swarmName.lowercased()]?.first {
        return "service \(name) would be called \(name.swarmName), like \(other); give it another name"
      }
    }
    for service in stack.services {
      let present = services[ServiceName(stack: stack.name, service: service.name)]?.revisions ?? []
      for network in service.template.networks
      where !present.contains(where: { $0.template.networks.contains(network) }) {
        if let reason = Self.refusal(ofNetworkName: network) { return "service \(service.name): \(reason)" }
      }
    }
    return nil
  }

  /// Those of databases and purgers included.
  var serviceNames: [ServiceName] { services.keys + providedServices.map(\.name) }

  static func refusal(ofNetworkName name: String) -> String? {
    guard SecretID(.secret, name).error != nil else { return nil }
    return "a network's name has 1 to 127 letters, digits, `-`, `_` or `.`, the first a letter or digit"
  }
}
