// Hosts and paths change without new containers, but a new version may listen on another port. So each revision remembers the
// routes that it last had, and its tasks keep their ports.

extension ServiceState {
  /// The port at which a revision's tasks take the requests that are now routed to `port`; nil if it had none.
  public func routedPort(_ port: Port, of number: UInt64) -> Port? {
    guard number != revision else { return port }
    let former = routes(of: number)
    let present = Set(specification.routes.filter { $0.port == port.target }.map(\.location))
    let same = former.filter { present.contains($0.location) }
    let known = same.isEmpty ? former.map(\.port) + ports(of: number).map(\.target) : same.map(\.port)
    if known.contains(port.target) { return port }
    return same.first.map { Port(target: $0.port, published: port.published) }
  }

  func routes(of number: UInt64) -> [HostRoute] {
    revisions.first { $0.number == number }?.routes ?? []
  }

  mutating func recordRoutes() {
    for place in revisions.indices where revisions[place].number == revision {
      revisions[place].routes = specification.routes
    }
  }

  /// Puts an earlier revision in force, with its ports. The hosts stay: its former ones may have another owner by now.
  /// A revision that publishes port 80 or 443 itself has no routes.
  mutating func restore(_ number: UInt64, _ template: TaskTemplate) {
    var routes = specification.routes
    for port in specification.routedPorts {
      guard let former = routedPort(port, of: number) else { continue }
      for (place, route) in specification.routes.enumerated() where route.port == port.target {
        routes[place].port = former.target
      }
    }
    routes = routes.withPorts(of: self.routes(of: number))
    if !routes.isEmpty, template.ports.contains(where: \.isNeededByRoutes) {
      // A second rollback could not bring them back.
      routes = []
      rollbackRevision = nil
      specification.endpoint?.routeTLS = nil
    }
    if routes != specification.routes { specification.setRoutes(routes) }
    revision = number
    specification.template = template
    recordRoutes()
  }
}
