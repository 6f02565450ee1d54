// A path stays where it is served until its declared service is ready. Both changes below say where each path is to be
// served for now, and `serve` derives the kept routes from that.

extension ServiceMap {
  /// Where one path is to be served.
  private struct Placement {
    var service: ServiceName
    var route: KeptRoute
  }

  /// Leaves each path with the service that had it in `old`. A path that no declared route covers ends.
  mutating func keepRoutes(of old: ServiceMap, at index: UInt64) {
    let before = RouteTable(old)
    let after = RouteTable(self)
    let placements = Set(before.locations + after.locations).compactMap { location in
      formerPlacement(of: location, before: before, after: after, at: index)
        ?? declaredPlacement(of: location, in: after)
    }
    serve(placements)
  }

  /// Takes the next step of each handover: an active route begins to drain, and a draining one ends.
  mutating func handOver(_ routes: [KeptRoute], of name: ServiceName, at level: FeatureLevel) -> Outcome {
    let due = Set(routes)
    guard let kept = self[name]?.keptRoutes, kept.contains(where: due.contains) else {
      return .refused(reason: "the routes of \(name) have changed meanwhile")
    }
    let locations = Set(RouteTable(self).locations)
    var rest = kept.filter { !$0.isDraining || !due.contains($0) }
    for place in rest.indices where due.contains(rest[place]) { rest[place].isDraining = true }
    update(name) { $0.keptRoutes = rest }
    guard level >= .keepsEveryPath else { return .accepted }
    let table = RouteTable(self)
    serve(locations.compactMap { keptPlacement(of: $0, in: table) ?? declaredPlacement(of: $0, in: table) })
    return .accepted
  }

  /// Nil if nobody served the path, its service cannot go on serving it, or that service is its declared target.
  private func formerPlacement(of location: String, before: RouteTable, after: RouteTable, at index: UInt64)
    -> Placement?
  {
    guard let former = before.activeTarget(of: location), let next = after.declaredTarget(of: location),
      let service = self[former.service], !service.isJob
    else { return nil }
    let ownLocation = former.route.host + former.ownPath
    let port = service.specification.routes.first { $0.location == ownLocation }?.port ?? former.route.port
    guard !next.leads(to: former.service, port: port) else { return nil }
    let isRemoved =
      next.route.location != location && before.declaredTarget(of: location)?.route.location == location
    if isRemoved, before.exposes(location, keptBy: service, under: after) { return nil }
    let since = before.declaredTarget(of: location) == next ? former.since : nil
    var route = KeptRoute(
      former.route(for: location, port: port), ownPath: former.ownPath, since: since ?? index)
    route.options = before.options(at: location)
    return Placement(service: former.service, route: route)
  }

  /// Nil unless the path itself has a handover under way.
  private func keptPlacement(of location: String, in table: RouteTable) -> Placement? {
    guard let name = table.activeTarget(of: location)?.service,
      let route = self[name]?.keptRoutes.first(where: { !$0.isDraining && $0.route.location == location })
    else { return nil }
    return Placement(service: name, route: route)
  }

  private func declaredPlacement(of location: String, in table: RouteTable) -> Placement? {
    guard let target = table.declaredTarget(of: location) else { return nil }
    var route = KeptRoute(
      target.route(for: location, port: target.route.port), ownPath: target.ownPath, since: 0)
    route.options = self[target.service]?.specification.routeOptions ?? RouteOptions()
    return Placement(service: target.service, route: route)
  }

  /// Gives a kept route to each path that the declared routes and the shorter kept ones would lead elsewhere.
  private mutating func serve(_ placements: [Placement]) {
    var table = RouteTable(declaredIn: self)
    // Looked up only, never iterated.
    var kept: [ServiceName: [KeptRoute]] = [:]
    // A path comes after its prefixes.
    for placement in placements.sorted(by: { $0.route.route.location < $1.route.route.location }) {
      let route = placement.route.route
      if let target = table.activeTarget(of: route.location),
        target.leads(to: placement.service, port: route.port)
      {
        continue
      }
      table.add(placement.route, of: placement.service)
      kept[placement.service, default: []].append(placement.route)
    }
    for (name, service) in self {
      let draining = service.keptRoutes.filter {
        $0.isDraining && table.declaredTarget(of: $0.route.location) != nil
      }
      let routes = kept[name, default: []] + draining
      if Set(routes) != Set(service.keptRoutes) { update(name) { $0.keptRoutes = routes } }
    }
  }
}

extension RouteTable.Target {
  /// A route for a location that this target covers.
  fileprivate func route(for location: String, port: Int) -> HostRoute {
    HostRoute(host: route.host, path: String(location.dropFirst(route.host.count)), port: port)
  }
}

extension RouteTable {
  /// Whether keeping a removed path would let other visitors reach its service than the stack files mean to. A kept path
  /// gets the protection of the route that covers it, and not one that its service gains on other routes.
  fileprivate func exposes(_ location: String, keptBy service: ServiceState, under after: RouteTable) -> Bool
  {
    let former = options(at: location)
    let kept = after.declaredProtection(at: location).inheritingProtection(from: former)
    let own = (service.specification.routeOptions ?? RouteOptions()).inheritingProtection(from: former)
    return own.password != nil && own.password != kept.password
      || own.allowedNetworks != nil && own.allowedNetworks != kept.allowedNetworks
  }
}
