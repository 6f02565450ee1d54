import Cluster

// MARK: Routes by host name

extension BalancingPlanner {
  /// One for each container port with routes. Other nodes are reached only through the cluster network.
  func routedFrontends(of name: ServiceName, _ service: ServiceState, _ table: RouteTable) -> [Balancing
    .Frontend]
  {
    let (active, standby) = table.routes(of: service)
    return service.routeTargets.map { target in
      let port = Port(target: target, published: HostRoute.httpsPort)
      // A revision from before the route gets requests if it listens there.
      var frontend = Balancing.Frontend(
        name: HostRoute.frontendName(of: name, port: port.target), port: 0,
        servers: servers(of: name, at: port) { service.routedPort(port, of: $0) ?? port })
      frontend.routes = active.filter { $0.port == target }
      frontend.ruledRoutes = table.rules(of: frontend.routes, secrets: state.secrets)
      frontend.standbyRoutes = standby.filter { $0.port == target }
      frontend.targetPort = port.target
      frontend.applicationProtocol = .http
      return frontend
    }
  }

  var certificates: [Balancing.Certificate] {
    var result: [Balancing.Certificate] = []
    // Looked up only, never iterated.
    var places: [RoutedHost.Source: Int] = [:]
    for host in state.certificates.routedHosts(of: state.services) {
      if let place = places[host.source] {
        result[place].hosts.append(host.host)
      } else if let pair = state.certificates.pair(from: host.source, in: state.secrets) {
        places[host.source] = result.count
        result.append(
          .init(name: host.host, hosts: [host.host], chain: pair.chain.bytes, key: pair.key.bytes))
      }
    }
    return result
  }
}

/// Derives `Report.routes`.
struct ServedRoutes: Equatable, Sendable {
  let balancing: Balancing
  let refused: [BalancerObservation.RefusedCertificate]

  var digests: [UInt64] {
    let routes = RouteDigests(balancing.frontends)
    let loaded = balancing.certificates.filter { own in !refused.contains { $0.name == own.name } }
    return loaded.flatMap { certificate in
      certificate.hosts.map { routes.digest(of: $0, chain: certificate.chain) }
    }
  }
}
