import Cluster

// The backends of routes. Each tier has one for HTTP and one for TCP; the router counts the servers of the latter.

extension Rendering {
  var routes: [Route] {
    balancing.taskRoutes
      + (balancing.routing?.purgers ?? []).map { Route($0, socket: configuration.purgerSocket) }
  }

  func backends(of route: Route) -> String {
    parts.text(of: .route(route, token: token)) {
      (localBackends(of: route) + publishedBackends(of: route)).joined(separator: "\n\n")
    }
  }

  func backend(of route: Route, _ tier: Route.Tier, _ mode: Mode, @Lines _ body: () -> [String]) -> String {
    backend(route.backend(tier, mode), mode) {
      body()
      if mode == .http { "http-reuse always" }
      if mode == .http, route.hasHosts { "http-error \(Self.unavailablePage)" }
      if mode == .http, tier == .local { rerouteServer }
    }
  }

  /// If a backend loses its last server between two attempts to connect, the router chooses again.
  var rerouteServer: String {
    "server tercet:reroute \(localSocket("router")) backup pool-max-conn 0 \(Self.sendRoute)"
  }

  private func localBackends(of route: Route) -> [String] {
    Mode.allCases.map { mode in
      backend(of: route, .local, mode) {
        recordSessions(mode)
        route.rules[mode, default: []]
        // The packet filter drops a reset that follows an error response. A probe draws another.
        if mode == .http { "srvtcpka-idle 2s" }
        for server in route.servers { "server \(server.name) \(server.endpoint) \(server.options(mode))" }
      }
    }
  }

  /// The one check of tercetd, which the purgers of all stacks track.
  var purgerCheck: [String] {
    guard let routing = balancing.routing, !routing.purgers.isEmpty else { return [] }
    return [
      section("backend \(Route.purgerCheckBackend)") {
        Route.purgerCheckRules
        "server tercet:daemon unix@\(configuration.purgerSocket) check inter 250ms rise 1 fall 1"
      }
    ]
  }
}
