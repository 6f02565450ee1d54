extension Port {
  /// The ports that the cluster assigns when a stack file names no published port. Swarm uses the same range.
  public static let assignable = 30_000...32_767
}

extension Stack {
  /// Gives each port without a published number the one that it was assigned in an earlier deployment, unless the
  /// stack now publishes that number explicitly.
  public func keepingAssignedPorts(of deployed: [Service]) -> Stack {
    var stack = self
    var taken = Set(services.flatMap(\.template.ports).map(\.published) + databases.map(\.port))
    for (index, service) in services.enumerated() {
      let earlier = deployed.first { $0.name == service.name }?.template.ports ?? []
      for (place, port) in service.template.ports.enumerated() where port.published == 0 {
        let kept = earlier.first {
          $0.target == port.target && $0.transport == port.transport
            && Port.assignable.contains($0.published) && !taken.contains($0.published)
        }
        guard let kept else { continue }
        taken.insert(kept.published)
        stack.services[index].template.ports[place].published = kept.published
      }
    }
    return stack
  }
}

extension State {
  /// A database without a port keeps the one that it has. A new one gets the first free port from 5432.
  func assigningDatabasePorts(in stack: Stack) -> Stack {
    guard featureLevel >= .assignsDatabasePorts, stack.databases.contains(where: { $0.port == 0 }) else {
      return stack
    }
    var stack = stack
    for (place, database) in stack.databases.enumerated() where database.port == 0 {
      let taken = takenPorts(with: stack)
      // The nodes' own ports begin with the managers'. Without a free one, the 0 is refused.
      let free = (DatabaseSpecification.standardPort..<Self.managerPorts[0]).first { !taken.contains($0) }
      stack.databases[place].port = databases[database.name]?.specification.port ?? free ?? 0
    }
    return stack
  }

  private func takenPorts(with stack: Stack) -> Set<Int> {
    // Earlier revisions count, so that a rollback finds its ports free.
    let templates = services.values.flatMap { $0.revisions.map(\.template) } + stack.services.map(\.template)
    var taken = Set(templates.flatMap(\.ports).map(\.published))
    taken.formUnion((stack.databases + databases.values.map(\.specification)).map(\.port))
    if let network { taken.insert(network.settings.port) }
    return taken
  }

  /// The stack with a published number for every port; nil when too few are free.
  func assigningPorts(in stack: Stack) -> Stack? {
    guard featureLevel >= .assignsPorts,
      stack.services.contains(where: { $0.template.ports.contains { $0.published == 0 } })
    else { return stack }
    var stack = stack.keepingAssignedPorts(
      of: services.compactMap { $0.0.stack == stack.name ? $0.1.specification : nil })
    let taken = takenPorts(with: stack)
    var free = Port.assignable.filter { !taken.contains($0) }[...]
    for (index, service) in stack.services.enumerated() {
      for (place, port) in service.template.ports.enumerated() where port.published == 0 {
        guard let number = free.popFirst() else { return nil }
        stack.services[index].template.ports[place].published = number
      }
    }
    return stack
  }
}
