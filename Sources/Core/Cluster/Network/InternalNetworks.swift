// A container whose networks are all internal reaches only their members.

extension State {
  /// The networks that a service declares internal, or that were created so.
  public var internalNetworks: [String] {
    let declared = services.values.flatMap(\.specification.internalNetworks)
    return Set(declared + createdInternalNetworks).sorted()
  }

  public func services(onNetwork name: String) -> [ServiceName] {
    services.filter { $0.1.specification.template.networks(inStack: $0.0.stack).contains(name) }.map(\.0)
  }

  mutating func updateInternalNetworks() {
    let names = Set(internalNetworks + (network?.internalNetworks ?? []).filter(isDraining)).sorted()
    network?.internalNetworks = names
  }

  /// Whether the network has containers, but no service.
  private func isDraining(network name: String) -> Bool {
    network?.attachments.values.contains { $0.networks.contains(name) } == true
      && services(onNetwork: name).isEmpty
  }
}

extension Stack {
  public var hasInternalNetworks: Bool { services.contains { !$0.internalNetworks.isEmpty } }

  /// As programs below `FeatureLevel.isolatesNetworks` read its file.
  public var withoutInternalNetworks: Stack {
    var stack = self
    for place in services.indices where !services[place].internalNetworks.isEmpty {
      stack.services[place].endpoint?.internalNetworks = nil
      if stack.services[place].endpoint == ServiceEndpoint() { stack.services[place].endpoint = nil }
    }
    return stack
  }
}
