extension Stack {
  /// Whether it uses parts of Docker's format that programs below `FeatureLevel.fullStackFormat` cannot read or apply.
  public var needsFullFormat: Bool {
    services.contains { service in
      let template = service.template
      return template.options != nil || template.mounts.contains { $0.options != nil }
        || template.ports.contains { $0.published == 0 || $0.transport == .sctp }
        || service.placement.constraints.contains { $0.attribute == .address }
        || !template.placeholdersBeyondBasicSet().isEmpty
    }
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
}
