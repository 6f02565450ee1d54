extension ServiceMap {
  /// `keepRoutes` below `FeatureLevel.keepsEveryPath`. A removed path could fall to a covering route that was not ready,
  /// or that another service kept.
  mutating func keepReleasedRoutes(of old: ServiceMap, at index: UInt64) {
    let before = RouteTable(old)
    let after = RouteTable(self)
    // Looked up only, never iterated.
    var kept: [ServiceName: [KeptRoute]] = [:]
    var moving: Set<String> = []
    // A path comes after its prefixes.
    for location in Set(before.locations + after.locations).sorted() {
      guard let former = before.activeTarget(of: location), let next = after.declaredTarget(of: location),
        let service = self[former.service], !service.isJob
      else { continue }
      let ownLocation = former.route.host + former.ownPath
      let port = service.specification.routes.first { $0.location == ownLocation }?.port ?? former.route.port
      guard (former.service, port) != (next.service, next.route.port) else { continue }
      if next.route.location != location {
        // A removed path ends at once, unless the route that covers it is new or moves too.
        let cover = next.route.location
        let isCoverUnproven = moving.contains(cover) || before.activeTarget(of: cover) == nil
        let wasRemovedEarlier = before.declaredTarget(of: location)?.route.location != location
        guard location == ownLocation, isCoverUnproven || wasRemovedEarlier else { continue }
      }
      let path = String(location.dropFirst(former.route.host.count))
      let since = before.declaredTarget(of: location) == next ? former.since : nil
      let route = HostRoute(host: former.route.host, path: path, port: port)
      var keptRoute = KeptRoute(route, ownPath: former.ownPath, since: since ?? index)
      keptRoute.options = before.options(at: location)
      kept[former.service, default: []].append(keptRoute)
      moving.insert(location)
    }
    for (name, service) in self {
      let draining = service.keptRoutes.filter {
        $0.isDraining && after.declaredTarget(of: $0.route.location) != nil
      }
      let routes = kept[name, default: []] + draining
      if Set(routes) != Set(service.keptRoutes) { update(name) { $0.keptRoutes = routes } }
    }
  }
}
