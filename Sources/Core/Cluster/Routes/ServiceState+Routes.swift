// Routes change without new containers, but a new version may listen on another port. So each revision remembers the
// routes that it last had, and its tasks keep their ports.

extension ServiceState {
  /// The port at which a revision's tasks take the requests that are now routed to `port`; nil if it had no such route.
  public func routedPort(_ port: Port, of number: UInt64) -> Port? {
    guard number != revision else { return port }
    let former = routes(of: number)
    let present = Set(specification.routes.filter { $0.port == port.target }.map(\.location))
    let same = former.filter { present.contains($0.location) }
    if (same.isEmpty ? former : same).contains(where: { $0.port == port.target }) { return port }
    return same.first.map { Port(target: $0.port, published: port.published) }
  }

  private func routes(of number: UInt64) -> [HostRoute] {
    revisions.first { $0.number == number }?.routes ?? []
  }

  mutating func recordRoutes() {
    for place in revisions.indices where revisions[place].number == revision {
      revisions[place].routes = specification.routes
    }
  }

  /// Puts an earlier revision in force, with its ports. The hosts stay: its former ones may have another owner by now.
  mutating func restore(_ number: UInt64, _ template: TaskTemplate) {
    var routes = specification.routes
    for port in specification.routedPorts {
      guard let former = routedPort(port, of: number) else { continue }
      for (place, route) in specification.routes.enumerated() where route.port == port.target {
        routes[place].port = former.target
      }
    }
    if routes != specification.routes { specification.setRoutes(routes) }
    revision = number
    specification.template = template
    recordRoutes()
  }
}
