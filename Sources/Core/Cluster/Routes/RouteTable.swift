/// The service for each host and path, as declared and as in force during handovers.
public struct RouteTable: Sendable {
  public struct Target: Hashable, Sendable {
    public let service: ServiceName
    public let route: HostRoute
    /// As in `KeptRoute`. `since` is nil for a declared route.
    let ownPath: String
    let since: UInt64?
  }

  /// By location. Looked up only, never iterated.
  private var declared: [String: Target] = [:]
  private var kept: [String: Target] = [:]
  /// The keys of both.
  private(set) var locations: [String] = []

  public init(_ services: ServiceMap) {
    for (name, service) in services {
      for route in service.specification.routes {
        declared[route.location] = Target(service: name, route: route, ownPath: route.path, since: nil)
        locations.append(route.location)
      }
      for each in service.keptRoutes where !each.isDraining {
        kept[each.route.location] = Target(
          service: name, route: each.route, ownPath: each.ownPath, since: each.since)
        locations.append(each.route.location)
      }
    }
  }

  /// The target that the stack files name for a location such as `example.org/api`.
  public func declaredTarget(of location: String) -> Target? { longestMatch(of: location) { declared[$0] } }

  /// The target that gets a location's requests now.
  public func activeTarget(of location: String) -> Target? {
    longestMatch(of: location) { kept[$0] ?? declared[$0] }
  }

  /// The routes that lead to a service now, and those that are about to or have just ceased to.
  public func routes(of service: ServiceState) -> (active: [HostRoute], standby: [HostRoute]) {
    let (own, former) = (service.specification.routes, service.keptRoutes)
    return (
      own.filter { kept[$0.location] == nil } + former.filter { !$0.isDraining }.map(\.route),
      own.filter { kept[$0.location] != nil } + former.filter(\.isDraining).map(\.route)
    )
  }

  private func longestMatch(of location: String, _ find: (String) -> Target?) -> Target? {
    find(location) ?? location.lastIndex(of: "/").flatMap { longestMatch(of: String(location[..<$0]), find) }
  }
}
