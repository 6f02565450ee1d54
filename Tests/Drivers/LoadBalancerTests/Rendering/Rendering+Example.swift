import Cluster
import Timing

@testable import LoadBalancer

extension Rendering {
  /// Node `a` of a shop that needs every variable, with one peer in its zone and one in another.
  static var example: Rendering {
    var configuration = LoadBalancer.Configuration(
      file: "/etc/haproxy/haproxy.cfg", masterSocket: "/run/haproxy-master.sock",
      adminSocket: "/run/haproxy/admin.sock")
    configuration.threads = 2
    configuration.trustedProxies = ["198.51.100.0/24"]
    configuration.accessLog = "/dev/log"

    var balancing = Balancing(frontends: [site, redirect, mail, statistics], routing: routing)
    balancing.proxyProtocolFrom = ["203.0.113.7/32"]

    var rendering = Rendering(balancing: balancing, configuration: configuration, token: 1_234_567)
    rendering.hasIPv6 = true
    rendering.hold = HoldSettings(until: 1_800_000_000_000, routes: ["port:shop_web"], exempt: ["10.200.1.9"])
    for name in rendering.peerTokenVariables { rendering.variables[name] = 7_654_321 }
    for database in balancing.databases {
      let names =
        [database.committedVariable, database.effectiveVariable] + database.peers.map(database.variable)
      for name in names { rendering.variables[name] = database.committed.rawValue }
    }
    return rendering
  }

  private static var site: Balancing.Frontend {
    let home = HostRoute(host: "www.example.org", port: 8080)
    let administration = HostRoute(host: "www.example.org", path: "/admin", port: 8080)
    let alias = HostRoute(host: "example.org", port: 8080)

    var open = RouteRules()
    open.compresses = true
    open.unavailablePage = "<h1>Back soon</h1>"
    var protected = RouteRules()
    protected.logins = [SecretContent(Array("editor:example".utf8))]
    protected.networks = ["192.0.2.0/24"].compactMap { IPPrefix($0) }
    var redirected = RouteRules()
    redirected.redirect = home.host

    var frontend = Balancing.Frontend(
      name: "shop_web", port: 0, servers: [Balancing.Server(name: "2a_0", address: "10.200.1.5", port: 8080)])
    frontend.routes = [alias, home, administration]
    frontend.ruledRoutes = [
      RuledRoutes([home], open), RuledRoutes([administration], protected), RuledRoutes([alias], redirected),
    ]
    frontend.ingressAddresses = ["192.0.2.80"]
    return frontend
  }

  private static var redirect: Balancing.Frontend {
    var frontend = Balancing.Frontend.redirecting
    frontend.challenges = [
      HTTPChallenge(domains: ["example.org", "www.example.org"], thumbprint: "THUMBPRINT")
    ]
    return frontend
  }

  /// A port that declares TCP, on a node that the ingress has just left.
  private static var mail: Balancing.Frontend {
    var frontend = Balancing.Frontend(
      name: "mail_smtp_2525", port: 2525,
      servers: [Balancing.Server(name: "2c_2525", address: "10.200.1.7", port: 25)])
    frontend.applicationProtocol = .tcp
    frontend.sendsProxyProtocol = true
    frontend.ingressAddresses = ["192.0.2.25"]
    frontend.isLeavingIngress = true
    return frontend
  }

  /// A port that declares no protocol, and that another node publishes too.
  private static var statistics: Balancing.Frontend {
    var frontend = Balancing.Frontend(
      name: "shop_statistics_8000", port: 8000,
      servers: [Balancing.Server(name: "2b_8000", address: "10.200.1.6", port: 8000)],
      elsewhere: [Balancing.Server(name: "b", address: "192.0.2.2", port: 8000)])
    frontend.targetPort = 8000
    return frontend
  }

  private static var routing: ServiceRouting {
    var cache = ServiceRouting.ServiceRoute(
      name: "shop_cache", address: "10.200.0.10", httpPorts: [6081], tcpPorts: [6082],
      servers: [Balancing.Server(name: "2d_0", address: "10.200.1.8", port: 0)])
    cache.isProxy = true
    let database = ServiceRouting.DatabaseRoute(
      name: "shop", address: "10.200.0.11", replicaAddress: "10.200.0.12",
      servers: [
        Balancing.Server(name: "a", address: "10.200.1.1", port: 5432),
        Balancing.Server(name: "b", address: "10.200.2.1", port: 5432),
      ], epoch: 7, primary: "b", secondary: "a")
    return ServiceRouting(
      gateway: "10.200.1.1",
      peers: [
        ServiceRouting.Peer(name: "a2", gateway: "10.200.3.1", isInSameZone: true),
        ServiceRouting.Peer(name: "b", gateway: "10.200.2.1", isInSameZone: false),
      ], services: [cache], databases: [database],
      purgers: [ServiceRouting.PurgerRoute(name: "shop_purger", address: "10.200.0.13", stack: "shop")],
      probe: ServiceRouting.ProbeRoute(
        address: IPAddress(bytes: [10, 200, 0, 1]), server: IPAddress(bytes: [10, 200, 1, 2])),
      tolerance: .standard)
  }
}
