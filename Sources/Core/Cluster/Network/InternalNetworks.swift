// A container whose networks are all internal reaches only their members.

extension State {
  /// The networks that a service declares internal, or that were created so.
  public var internalNetworks: [String] {
    let declared = services.values.flatMap(\.specification.internalNetworks)
    return Set(declared + createdInternalNetworks).sorted()
  }

  mutating func updateInternalNetworks() {
    let names = Set(internalNetworks + (network?.internalNetworks ?? []).filter(isDraining)).sorted()
    network?.internalNetworks = names
  }

  /// Whether the network has containers, but no service.
  private func isDraining(network name: String) -> Bool {
    network?.attachments.values.contains { $0.networks.contains(name) } == true
      && services.onNetwork(name).isEmpty
  }
}

extension Stack {
  public var hasInternalNetworks: Bool { services.contains { !$0.internalNetworks.isEmpty } }
}
