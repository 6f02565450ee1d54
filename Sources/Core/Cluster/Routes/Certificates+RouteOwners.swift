// The owners of hosts, and of ports 80 and 443.

extension Certificates {
  func routeError(inStack stack: String) -> String? {
    let routed = services.declared(inStack: stack).filter { !$0.routes.isEmpty }
    guard routed.reduce(0, { $0 + $1.routes.count }) <= HostRoute.maximumPerStack else {
      return "a stack has at most \(HostRoute.maximumPerStack) routes"
    }
    for service in routed {
      if let error = routeError(of: service) { return "service \(service.name): \(error)" }
    }
    return nil
  }

  private func routeError(of service: Service) -> String? {
    guard service.job == nil else { return "a job cannot have a route" }
    for route in service.routes {
      if let remedy = route.remedy {
        return "the route \(route.description.prefix(100)) is invalid; \(remedy)"
      }
    }
    // An earlier client that imports an export keeps the labels and drops their fields, which would open the site.
    if log.level >= .appliesRouteOptions, service.routeOptions == nil,
      let label = [ServiceLabel.routePassword, .routeAllow].first(where: {
        service.labels[$0.rawValue] != nil
      })
    {
      return "this client does not know `\(label.rawValue)`; upgrade `tercet`"
    }
    if let options = service.routeOptions,
      let error = options.error ?? options.usedSecrets.compactMap(secrets.routeOptionError).first
    {
      return error
    }
    guard let settings = service.routeTLS else { return nil }
    guard [0, 2].contains(settings.pair.count) else { return "a route's certificate is a chain and a key" }
    for id in settings.usedSecrets where certificates.providing(id) == nil {
      guard let version = secrets[id]?.current else { return id.error ?? SecretRefusal.missing(id).reason }
      if version.hasSuffix(SecretDefinition.templateSuffix) { return SecretRefusal.template(id).reason }
    }
    return nil
  }

  /// Names the two owners of a port, a host or a path; nil if each has one.
  ///
  /// - Parameter stack: is named as the one that came second.
  func routeConflict(after stack: String, databases: DatabaseMap) -> String? {
    let all = services.filter { !$0.1.specification.routes.isEmpty }
    let routed = all.filter { $0.0.stack != stack } + all.filter { $0.0.stack == stack }
    guard let last = routed.last?.0 else { return nil }
    for port in HostRoute.listeners {
      let database = databases.first { $0.1.specification.port == port }.map { "database \($0.0)" }
      guard let owner = services.publisher(ofPort: port, besides: "")?.description ?? database else {
        continue
      }
      return "the routes of \(last) need port \(port), which \(owner) publishes; "
        + "replace that port by a route, or publish another"
    }
    // Looked up only, never iterated.
    var hosts: [String: ServiceName] = [:]
    var locations: [String: ServiceName] = [:]
    for (name, service) in routed {
      for route in service.specification.routes {
        if let owner = hosts.updateValue(name, forKey: route.host), owner.stack != name.stack {
          let label = ", or move it with the label `\(ServiceLabel.routeFrom.rawValue): \(owner.stack)`"
          return "host \(route.host) of \(name) is routed to \(owner); a host belongs to one stack, "
            + "so remove it there first" + (log.level >= .handsOverRoutes ? label : "")
        }
        if let owner = locations.updateValue(name, forKey: route.location) {
          return "\(route.location) is routed to both \(owner) and \(name); remove one, or give it a path"
        }
      }
    }
    return certificateConflict
  }

  private var certificateConflict: String? {
    let declared = certificates.declared
    for host in certificates.routedHosts(of: services) where host.settings.pair.isEmpty {
      guard
        let other = declared.first(where: { $0.stack != host.stack && $0.specification.covers(host.host) })
      else { continue }
      return "host \(host.host) of \(host.services[0]) is also in certificate \(other.name); remove one, "
        + "or name that certificate's secrets in the label \(ServiceLabel.routeCertificate.rawValue)"
    }
    return nil
  }
}

extension ServiceMap {
  /// The first service with a route. It stands for all of them as the owner of their ports.
  var routedService: ServiceName? { keys { !$1.specification.routes.isEmpty }.first }

  /// The services whose routes name a secret.
  public func routing(with id: SecretID) -> [ServiceName] {
    filter { $0.1.specification.routeSecrets.contains(id) }.map(\.0)
  }

  /// The service that keeps the load balancers from reading HTTP on port 80.
  public var serviceBlockingChallenges: ServiceName? {
    first { _, service in
      service.specification.template.ports.contains { port in
        port.published == HTTPChallenge.port && port.transport == .tcp
          && (port.mode == .host || port.address != nil
            || service.specification.declaredProtocols[port.target] == .tcp)
      }
    }?.0
  }
}
