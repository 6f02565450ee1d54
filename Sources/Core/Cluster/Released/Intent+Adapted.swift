extension Intent {
  /// Older programs accept `app_protocol`, `endpoint_mode`, `internal` and `depends_on` and ignore them, and so does
  /// a cluster that still has one. They also take a written `order: stop-first` for the default, and record no builds.
  public func adapted(to level: FeatureLevel) -> Intent {
    guard level < .recordsWrittenOrder else { return self }
    if case .edit(var edit) = self,
      case .service(let service, let stack, let login, let restarts) = edit.change
    {
      edit.change = .service(service.withoutWrittenOrder, stack: stack, login: login, restarts: restarts)
      return .edit(edit)
    }
    guard case .deploy(var stack) = self else { return self }
    stack = stack.withoutWrittenOrder
    if stack.images?.builds != nil { stack.builds = [] }
    guard level < .holdsDependents else { return .deploy(stack) }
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

extension Service {
  /// As programs below `FeatureLevel.recordsWrittenOrder` read its file.
  public var withoutWrittenOrder: Service {
    var service = self
    service.update.isStopFirstWritten = false
    service.rollback.isStopFirstWritten = false
    return service
  }
}

extension Stack {
  /// As programs below `FeatureLevel.recordsWrittenOrder` read its file.
  public var withoutWrittenOrder: Stack {
    var stack = self
    stack.services = services.map(\.withoutWrittenOrder)
    return stack
  }

  /// The stack without the keys that programs below `FeatureLevel.fullStackFormat` accept and ignore.
  public var withoutFormerlyIgnoredKeys: Stack {
    var stack = self
    for index in services.indices {
      var template = services[index].template
      template.options?.hasTerminal = false
      template.options?.keepsInputOpen = false
      if template.options == ContainerOptions() { template.options = nil }
      for mount in template.mounts.indices {
        template.mounts[mount].options?.labels = []
        if template.mounts[mount].options == MountOptions() { template.mounts[mount].options = nil }
      }
      stack.services[index].template = template
    }
    return stack
  }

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
