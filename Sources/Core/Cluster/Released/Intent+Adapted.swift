extension Intent {
  /// Older programs accept `app_protocol`, `endpoint_mode`, `internal` and `depends_on` and ignore them, and so does
  /// a cluster that still has one.
  public func adapted(to level: FeatureLevel) -> Intent {
    guard level < .holdsDependents, case .deploy(var stack) = self else { return self }
    for index in stack.services.indices { stack.services[index].dependencies = nil }
    guard level < .isolatesNetworks else { return .deploy(stack) }
    stack = stack.withoutInternalNetworks
    guard level < .balancesUDP else { return .deploy(stack) }
    // Older nodes would open a balanced UDP port for TCP.
    stack = stack.withUDPOnHosts
    guard level < .clusterNetwork, stack.refusalWithoutNetwork == nil else { return .deploy(stack) }
    for index in stack.services.indices { stack.services[index].endpoint = nil }
    return .deploy(stack.withoutFormerlyIgnoredKeys)
  }
}

extension Stack {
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
