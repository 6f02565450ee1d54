import Cluster

/// A published or routed port, service address or purger. Its backends are named `KIND:NAME:TIER:MODE`.
struct Route: Hashable {
  enum Kind: String { case port, service, purger }

  /// Groups of servers.
  enum Tier: String {
    case local
    /// The same published port on other nodes, for those that are not on a cluster network.
    case published
    /// The peers, in a replaced worker of version 0.5.0. Now all routes share `Rendering.forwardBackends`.
    case zone, remote
  }

  struct Server: Hashable {
    var name: String
    var endpoint: String
    var httpOptions: String
    var tcpOptions: String

    func options(_ mode: Mode) -> String { mode == .http ? httpOptions : tcpOptions }
  }

  /// `KIND:NAME`, the same on all nodes.
  let id: String
  let servers: [Server]
  private(set) var elsewhere: [Balancing.Server] = []
  /// Further lines of the local backends.
  private(set) var rules: [Mode: [String]] = [:]
  /// Whether requests go to peers while the node's own servers are busy.
  private(set) var spills = true
  private(set) var isProxy = false
  private(set) var hasHosts = false

  /// Idle connections are dropped early, before most servers close them. A server that is added at run time has
  /// no pool by default.
  static let pool = "pool-max-conn -1 pool-purge-delay 500ms"

  /// A server is down after two consecutive failed connections, and up after one success. New and down
  /// servers are checked after `downinter`, so a rollout waits that long for each.
  private static let check = "check inter 500ms downinter 100ms rise 1 fall 2"

  static let purgerCheckBackend = "tercet:purger"
  static let purgerCheckRules = [
    "option httpchk", "http-check send meth GET uri /healthz", "http-check expect status 200",
  ]

  init(_ frontend: Balancing.Frontend) {
    id = "\(Kind.port):\(frontend.name)"
    let options =
      "\(Self.check) \(Self.pool)" + (frontend.sendsProxyProtocol ? " send-proxy check-send-proxy" : "")
    servers = frontend.servers.map {
      Server(
        name: $0.name, endpoint: endpoint($0.address, $0.port), httpOptions: options, tcpOptions: options)
    }
    elsewhere = frontend.elsewhere
    isProxy = frontend.isProxy
    hasHosts = frontend.isRouted
    if frontend.ruledRoutes.contains(where: \.rules.compresses) { rules[.http] = [Rendering.exemptStreams] }
  }

  /// A server without a port gets the port that the client asked for.
  init(_ service: ServiceRouting.ServiceRoute) {
    id = "\(Kind.service):\(service.name)"
    servers = service.servers.map {
      Server(name: $0.name, endpoint: $0.address, httpOptions: Self.pool, tcpOptions: Self.pool)
    }
    isProxy = service.isProxy
    rules = [.http: [Rendering.useListener], .tcp: [Rendering.useListener]]
  }

  init(_ purger: ServiceRouting.PurgerRoute, socket: String) {
    id = "\(Kind.purger):\(purger.name)"
    // A Unix socket refuses at once, so all retries would be over before the next check. The router goes by the TCP server.
    let httpOptions =
      "check inter 1m downinter 250ms rise 1 fall 1 observe layer4 error-limit 1 on-error mark-down pool-max-conn 0"
    servers = [
      Server(
        name: "tercetd", endpoint: "unix@\(socket)", httpOptions: httpOptions,
        tcpOptions: "track \(Self.purgerCheckBackend)/tercet:daemon")
    ]
    rules = [.http: Self.purgerCheckRules + ["http-request set-header x-tercet-purger \(purger.stack)"]]
    spills = false
  }

  func backend(_ tier: Tier, _ mode: Mode) -> String { "\(id):\(tier):\(mode)" }

  /// The name in an `id`; nil unless the route's servers are tasks.
  static func taskRouteName(ofID id: Substring) -> String? {
    let parts = id.split(separator: ":")
    guard parts.count == 2, let kind = Kind(rawValue: String(parts[0])), kind != .purger else { return nil }
    return String(parts[1])
  }

  /// The parts of a backend's name; nil if it does not belong to a route.
  static func parse(backend: String) -> (kind: Kind, name: String, tier: Tier)? {
    let parts = backend.utf8.split(separator: UInt8(ascii: ":")).map { String(Substring($0)) }
    guard parts.count == 4, let kind = Kind(rawValue: parts[0]), let tier = Tier(rawValue: parts[2]) else {
      return nil
    }
    return (kind, parts[1], tier)
  }
}

extension Balancing {
  /// The routes whose servers are tasks.
  var taskRoutes: [Route] { frontends.map(Route.init) + (routing?.services ?? []).map(Route.init) }
}
