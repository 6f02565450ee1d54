/// The owners of published ports: services, databases and the managers.
public struct PublishedPorts {
  /// The managers' default ports: operator API, peers and zone endpoint.
  static let ofManagers = [7443, 7444, 7480]

  let services: ServiceMap
  let databases: DatabaseMap
  let tunnelPort: Int?
  let level: FeatureLevel

  /// A published port belongs to one service in the cluster, unless all have it as a host port.
  func conflict(of service: Service, in stack: Stack) -> String? {
    func isTaken(_ port: Port, by other: TaskTemplate) -> Bool {
      other.ports.contains { conflicts(port, with: $0) }
    }
    var published: [(number: Int, transport: Port.Transport)] = []
    for port in service.template.ports {
      if port.transport == .tcp, let holder = holder(ofPort: port.published, in: stack) {
        return "port \(port.published) of \(stack.name)/\(service.name) is used by \(holder)"
      }
      if published.contains(where: { $0 == (port.published, port.transport) }) {
        return "port \(port.published) is published twice by \(stack.name)/\(service.name)"
      }
      published.append((port.published, port.transport))
      let here = stack.services.first { $0.name != service.name && isTaken(port, by: $0.template) }
      let elsewhere = services.first {
        $0.0.stack != stack.name && isTaken(port, by: $0.1.specification.template)
      }
      if let holder = here.map({ "\(stack.name)/\($0.name)" }) ?? elsewhere?.0.description {
        return "port \(port.published) of \(stack.name)/\(service.name) is published by \(holder)"
      }
    }
    return nil
  }

  /// Describes a conflict over a port that an earlier revision of a service published and that is now taken;
  /// nil if there is none.
  public func holder(ofPortsOf revision: UInt64, of name: ServiceName) -> String? {
    for port in services[name]?.template(of: revision)?.ports ?? [] {
      if port.isNeededByRoutes,
        let other = services.first(where: { $0.0 != name && !$0.1.specification.routes.isEmpty })
      {
        return "port \(port.published) is used by the routes of \(other.0)"
      }
      let service = services.first { other, service in
        other != name && service.specification.template.ports.contains { conflicts(port, with: $0) }
      }
      let database = databases.values.first {
        port.transport == .tcp && $0.specification.port == port.published
      }
      if let holder = service?.0.description ?? database.map({ "database \($0.specification.name)" }) {
        return "port \(port.published) is used by \(holder)"
      }
    }
    return nil
  }

  /// The managers or the database that listen on a port. A single failed bind would block every change to the
  /// load balancer.
  private func holder(ofPort port: Int, in stack: Stack) -> String? {
    if Self.ofManagers.contains(port) { return "the managers" }
    let all = stack.databases + databases.values.map(\.specification)
    return all.first { $0.port == port }.map { "database \($0.name)" }
  }

  /// Whether two services cannot both have these ports. The scheduler keeps host ports apart.
  func conflicts(_ port: Port, with other: Port) -> Bool {
    port.isSameListener(other)
      && !(level >= .sharesHostPorts && port.mode == .host && other.mode == .host)
  }

  /// A database without a port keeps the one that it has. A new one gets the first free port from 5432.
  func assigningDatabasePorts(in stack: Stack) -> Stack {
    guard level >= .assignsDatabasePorts, stack.databases.contains(where: { $0.port == 0 }) else {
      return stack
    }
    var stack = stack
    for (place, database) in stack.databases.enumerated() where database.port == 0 {
      let taken = takenPorts(with: stack)
      // The nodes' own ports begin with the managers'. Without a free one, the 0 is refused.
      let free = (DatabaseSpecification.standardPort..<Self.ofManagers[0]).first { !taken.contains($0) }
      stack.databases[place].port = databases[database.name]?.specification.port ?? free ?? 0
    }
    return stack
  }

  private func takenPorts(with stack: Stack) -> Set<Int> {
    // Earlier revisions count, so that a rollback finds its ports free.
    let templates = services.values.flatMap { $0.revisions.map(\.template) } + stack.services.map(\.template)
    var taken = Set(templates.flatMap(\.ports).map(\.published))
    taken.formUnion((stack.databases + databases.values.map(\.specification)).map(\.port))
    if let tunnelPort { taken.insert(tunnelPort) }
    return taken
  }

  /// The stack with a published number for every port; nil when too few are free.
  func assigningPorts(in stack: Stack) -> Stack? {
    guard level >= .assignsPorts,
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
