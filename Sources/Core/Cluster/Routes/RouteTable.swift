/// The service for each host and path, as declared and as in force during handovers.
public struct RouteTable: Sendable {
  public struct Target: Hashable, Sendable {
    public let service: ServiceName
    public let route: HostRoute
    /// As in `KeptRoute`. `since` is nil for a declared route.
    let ownPath: String
    let since: UInt64?

    func leads(to service: ServiceName, port: Int) -> Bool { self.service == service && route.port == port }
  }

  /// By location. Looked up only, never iterated.
  private var declared: [String: Target] = [:]
  private var kept: [String: Target] = [:]
  private var declaredOptions: [String: RouteOptions] = [:]
  private var keptOptions: [String: RouteOptions] = [:]
  /// Those of the declared and the kept routes.
  private(set) var locations: [String] = []

  public init(_ services: ServiceMap) {
    self.init(declaredIn: services)
    for (name, service) in services {
      for each in service.keptRoutes where !each.isDraining { add(each, of: name) }
    }
  }

  /// Without the kept routes.
  init(declaredIn services: ServiceMap) {
    for (name, service) in services {
      for route in service.specification.routes {
        declared[route.location] = Target(service: name, route: route, ownPath: route.path, since: nil)
        declaredOptions[route.location] = service.specification.routeOptions
        locations.append(route.location)
      }
    }
  }

  mutating func add(_ route: KeptRoute, of service: ServiceName) {
    let location = route.route.location
    kept[location] = Target(service: service, route: route.route, ownPath: route.ownPath, since: route.since)
    keptOptions[location] = route.options
    locations.append(location)
  }

  /// Without the redirects that would lead from a host with a trusted certificate to one without. The new name of a live
  /// site may not even lead here yet.
  public init(servedIn state: some PlanningState) {
    self.init(state.services)
    let redirecting = locations.filter { options(at: $0).canonicalHost != nil }
    guard !redirecting.isEmpty else { return }
    let trusted = Set(
      state.certificates.routedHosts(of: state.services)
        .filter { state.certificates.trustedPair(of: $0, in: state.secrets) != nil }.map(\.host))
    for location in redirecting where trusted.contains(String(location.prefix { $0 != "/" })) {
      guard let host = options(at: location).canonicalHost, !trusted.contains(host) else { continue }
      declaredOptions[location]?.canonicalHost = nil
      keptOptions[location]?.canonicalHost = nil
    }
  }

  /// The target that the stack files name for a location such as `example.org/api`.
  public func declaredTarget(of location: String) -> Target? { longestMatch(of: location) { declared[$0] } }

  /// The target that gets a location's requests now.
  public func activeTarget(of location: String) -> Target? {
    longestMatch(of: location) { kept[$0] ?? declared[$0] }
  }

  /// Whether an active kept route leads to its declared target, so that there is nothing to hand over.
  public func isDeclared(_ route: KeptRoute, of service: ServiceName) -> Bool {
    guard !route.isDraining, let target = declaredTarget(of: route.route.location) else { return false }
    return target.leads(to: service, port: route.route.port)
  }

  /// The routes that lead to a service now, and those that are about to or have just ceased to.
  public func routes(of service: ServiceState) -> (active: [HostRoute], standby: [HostRoute]) {
    let own = service.specification.routes
    let former = service.keptRoutes
    return (
      own.filter { kept[$0.location] == nil } + former.filter { !$0.isDraining }.map(\.route),
      own.filter { kept[$0.location] != nil } + former.filter(\.isDraining).map(\.route)
    )
  }

  /// The password and the allowed networks that the stack files give a location. Each comes from the longest route that
  /// covers the location and has one, whichever service that route leads to.
  public func declaredProtection(at location: String) -> RouteOptions {
    var result = RouteOptions()
    result.password = longestMatch(of: location) { declaredOptions[$0]?.password }
    result.allowedNetworks = longestMatch(of: location) { declaredOptions[$0]?.allowedNetworks }
    return result
  }

  /// The options in force. In a handover they are the former ones, but a declared protection applies at once.
  public func options(at location: String) -> RouteOptions {
    guard let route = activeTarget(of: location)?.route else { return RouteOptions() }
    var result = keptOptions[route.location] ?? declaredOptions[route.location] ?? RouteOptions()
    let protection = declaredProtection(at: location).inheritingProtection(from: result)
    result.password = protection.password
    result.allowedNetworks = protection.allowedNetworks
    if result.canonicalHost == route.host { result.canonicalHost = nil }
    return result
  }

  private func longestMatch<Value>(of location: String, _ find: (String) -> Value?) -> Value? {
    find(location) ?? location.lastIndex(of: "/").flatMap { longestMatch(of: String(location[..<$0]), find) }
  }
}
