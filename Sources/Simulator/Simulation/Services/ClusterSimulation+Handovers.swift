import Cluster
import Raft

/// A deploy of one of two stacks that take one host from each other. It removes the stack's other services.
public enum RouteRequest: String, Hashable, Sendable, CaseIterable {
  /// One service has the host.
  case whole
  /// A second service has a path.
  case split
  /// A service with another name has the host.
  case rename
  /// The other stack has the host.
  case move

  static let stacks = ["north", "south"]
  static let host = "docs.test"
  static let locations = [host, host + "/api"]
  static let port = 8_000
  /// The first has a list of allowed networks, which the second inherits. Their successors are public.
  static let protected = ["front", "api"].map { ServiceName(stack: stacks[0], service: $0) }

  var stack: Stack {
    let paths =
      self == .split ? [("api", "/api"), ("front", "")] : [(self == .rename ? "next" : "front", "")]
    let names = self == .move ? Self.stacks.reversed() : Self.stacks
    var template = TaskTemplate(image: "site:1")
    var settings = RouteTLS()
    template.healthcheck = Healthcheck(
      test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    settings.directory = "https://issuer.test/dir"
    let services = paths.map { name, path in
      var service = Service(name: name, template: template, mode: .replicated(1))
      service.labels = [Setting(ServiceLabel.routeFrom.rawValue, names[1])]
      service.setRoutes([HostRoute(host: Self.host, path: path, port: Self.port)])
      service.endpoint?.routeTLS = settings
      if ServiceName(stack: names[0], service: name) == Self.protected[0] {
        var options = RouteOptions()
        options.allowedNetworks = ["192.0.2.0/24"]
        service.endpoint?.routeOptions = options
      }
      return service
    }
    return Stack(name: names[0], services: services)
  }
}

extension ContainerObservation {
  var isOfHandover: Bool { RouteRequest.stacks.contains(identity.service.stack) }
}

extension Balancing {
  fileprivate func frontend(ofHandover service: ServiceName) -> Frontend? {
    frontends.first { $0.name == HostRoute.frontendName(of: service, port: RouteRequest.port) }
  }
}

/// The history that `Invariant.routesHandOver` needs.
struct HandoverHistory: Sendable {
  /// The service of each location, after the entry at `index`.
  var targets: [String: ServiceName] = [:]
  var index: Index = 0
  /// The services that have had a ready task.
  var proven: Set<ServiceName> = []
}

extension ClusterSimulation {
  mutating func checkHandovers(in state: State) {
    guard hasRoutes, var history = issuer?.handovers else { return }
    let table = RouteTable(state.services)
    for location in RouteRequest.locations {
      guard let target = table.activeTarget(of: location)?.service,
        let former = history.targets.updateValue(target, forKey: location), former != target
      else { continue }
      if !history.proven.contains(target) {
        violate(.routesHandOver, "\(location) leaves \(former) before a task of \(target) is ready")
      }
      // Among several entries, one may have ended a handover and the next begun another.
      if state.appliedIndex == history.index + 1, target != table.declaredTarget(of: location)?.service {
        violate(.routesHandOver, "\(location) goes to \(target), which has no route for it")
      }
    }
    history.proven = history.proven.filter(state.services.has)
    history.index = state.appliedIndex
    issuer?.handovers = history
  }

  /// Called when a manager begins to configure its load balancer. A task is ready even if that manager then dies.
  mutating func noteReadyServices(in desired: Balancing) {
    guard hasRoutes else { return }
    for name in newestState?.services.keys ?? [] where RouteRequest.stacks.contains(name.stack) {
      if desired.frontend(ofHandover: name)?.servers.isEmpty == false {
        issuer?.handovers.proven.insert(name)
      }
    }
  }

  /// Called before a load balancer takes a configuration.
  mutating func checkHandovers(of desired: Balancing, on index: Int) {
    for name in newestState?.services.keys ?? [] where RouteRequest.stacks.contains(name.stack) {
      if let frontend = desired.frontend(ofHandover: name), RouteRequest.protected.contains(name),
        Set(frontend.ruledRoutes.filter(\.rules.isProtected).flatMap(\.routes)) != Set(frontend.routes)
      {
        violate(.routesHandOver, "\(machines[index].name) routes to \(name) without its allowed networks")
      }
    }
    let locations = desired.frontends.flatMap(\.routes).map(\.location)
    if Set(locations).count < locations.count {
      violate(.routesHandOver, "\(machines[index].name) has two targets for one route")
    }
  }

  /// A handover that has not ended on this load balancer.
  func handoverShortfall(of balancing: Balancing, in state: State) -> String? {
    for (name, service) in state.services where RouteRequest.stacks.contains(name.stack) {
      let frontend = balancing.frontend(ofHandover: name)
      if service.isLeaving || !service.keptRoutes.isEmpty
        || frontend?.routes ?? [] != service.specification.routes
      {
        return "the routes of \(name) are not as declared"
      }
    }
    return nil
  }
}
