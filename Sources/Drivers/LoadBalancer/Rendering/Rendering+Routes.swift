import Cluster

// The backends of routes. Each tier has one for HTTP and one for TCP; the router counts the servers of the latter.

extension Rendering {
  /// The interval also limits a check's time to connect, so a silent peer is down after 1.1 s at most.
  static let peerCheck = "check inter 250ms fastinter 50ms rise 1 fall 3"

  /// The request of a check of another node. With keep-alive the check ends by a reset, which conntrack forgets after
  /// 10 s. After an orderly close it would keep each check for 120 s: a thousand entries for each route and peer.
  static func peerRequest(_ path: String) -> String {
    "http-check send meth GET uri \(path) hdr connection keep-alive"
  }

  var routes: [Route] {
    balancing.taskRoutes
      + (balancing.routing?.purgers ?? []).map { Route($0, socket: configuration.purgerSocket) }
  }

  func backends(of route: Route) -> [String] {
    let peers = balancing.routing?.peers ?? []
    return localBackends(of: route)
      + peerBackends(of: route, .zone, peers.filter(\.isInSameZone))
      + peerBackends(of: route, .remote, peers.filter { !$0.isInSameZone })
      + publishedBackends(of: route)
  }

  func backend(of route: Route, _ tier: Route.Tier, _ mode: Mode, @Lines _ body: () -> [String]) -> String {
    backend(route.backend(tier, mode), mode) {
      body()
      if mode == .http { "http-reuse always" }
      if mode == .http, route.hasHosts { "http-error \(Self.unavailablePage)" }
      if mode == .http, tier != .published {
        // If the tier loses its last server between two attempts to connect, the router chooses another tier.
        "server tercet:reroute \(localSocket("router")) backup pool-max-conn 0 \(Self.sendRoute)"
      }
    }
  }

  private func localBackends(of route: Route) -> [String] {
    Mode.allCases.map { mode in
      backend(of: route, .local, mode) {
        recordSessions(mode)
        route.rules[mode, default: []]
        // The packet filter drops a reset that follows an error response. A probe draws another.
        if mode == .http { "srvtcpka-idle 2s" }
        for server in route.servers { "server \(server.name) \(server.endpoint) \(server.options)" }
      }
    }
  }

  /// A peer without tasks answers the check with 404: it gets nothing new and keeps its sessions.
  private func peerBackends(of route: Route, _ tier: Route.Tier, _ peers: [ServiceRouting.Peer]) -> [String] {
    guard !peers.isEmpty else { return [] }
    func server(_ peer: ServiceRouting.Peer) -> String {
      "server \(peer.name) \(peer.gateway):\(GatewayPort.peers) \(Self.sendRoute)"
        + (graceSeconds == 0 ? " on-marked-down shutdown-sessions" : "")
    }
    let tcp = backend(of: route, tier, .tcp) {
      peerKeepalives("srv")
      // Unlike a request, a connection cannot return to the router when the tier has lost its last server.
      if graceSeconds > 0, peers.count == 1 { awaitServer }
      "option httpchk"
      "http-check disable-on-404"
      Self.peerRequest("/routes/\(route.id)") + loadReport(of: route, to: tier)
      for peer in peers { "\(server(peer)) \(Self.peerCheck) port \(GatewayPort.status)" }
    }
    let http = backend(of: route, tier, .http) {
      peerKeepalives("srv")
      "balance leastconn"
      // A server that tracks another needs its options, and HAProxy 3.4 ignores the second without the first.
      "option httpchk"
      "http-check disable-on-404"
      for peer in peers { "\(server(peer)) \(Route.pool) track \(route.backend(tier, .tcp))/\(peer.name)" }
    }
    return [tcp, http]
  }
}
