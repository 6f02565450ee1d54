public import WireFormat

/// A host and path whose requests a service keeps until the route's new target serves. A handover only moves forward:
/// the requests do not return if the new target fails later.
///
/// A kept route also covers longer paths. If such a path is already with its declared target, that target gets a kept
/// route for it, which is no handover: see `RouteTable.isDeclared`.
public struct KeptRoute: Hashable, Sendable {
  /// With the former service's port.
  public var route: HostRoute
  /// The path of the service's own route that brought it these requests: `route.path`, or a prefix of it.
  public var ownPath: String
  /// The entry that named the present target. Earlier reports say nothing about that target.
  public var since: UInt64
  /// The new target has the route. The former one still answers the load balancers that have not followed yet.
  public var isDraining = false
  /// Those that were in force. The former service stays protected, even if its successor is public.
  public var options = RouteOptions()

  package init(_ route: HostRoute, ownPath: String, since: UInt64) {
    self.route = route
    self.ownPath = ownPath
    self.since = since
  }
}

extension KeptRoute: WireRecord {
  public static let blank = Self(.blank, ownPath: "", since: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &route)
    coder.field(2, &ownPath)
    coder.field(3, &since)
    coder.field(4, &isDraining)
    coder.field(5, &options)
  }
}

extension ServiceState {
  /// The container ports of its declared and its kept routes, sorted.
  public var routeTargets: [Int] {
    Set(specification.routes.map(\.port) + keptRoutes.map(\.route.port)).sorted()
  }
}

extension ServiceMap {
  /// Removes from other stacks the hosts that a stack takes with the label `tercet.route.from`.
  mutating func takeHosts(for stack: String) {
    for taker in declared(inStack: stack) {
      guard let source = taker.labels[ServiceLabel.routeFrom.rawValue], source != stack else { continue }
      let hosts = Set(taker.routes.map(\.host))
      for (name, service) in self where name.stack == source {
        let rest = service.specification.routes.filter { !hosts.contains($0.host) }
        guard rest != service.specification.routes else { continue }
        update(name) {
          if rest.isEmpty { $0.specification.endpoint?.routeTLS = nil }
          $0.specification.setRoutes(rest)
          $0.recordRoutes()
        }
      }
    }
  }
}
