import Cluster

/// HAProxy's ports in the cluster network.
enum GatewayPort {
  /// nftables redirects all TCP connections for service addresses here.
  static let services = ClusterNetwork.proxyPort
  /// Traffic from other nodes, with a PROXY header.
  static let peers = ClusterNetwork.peerPorts.lowerBound
  /// Checks from other nodes.
  static let status = ClusterNetwork.peerPorts.upperBound
}

extension Rendering {
  static let serviceFrontendName = "tercet:services"

  func serviceFrontend(_ routing: ServiceRouting) -> String {
    let usualPorts = Self.usualHTTPPorts.map(String.init).joined(separator: " ")
    return section("frontend \(Self.serviceFrontendName)") {
      "bind \(configuration.serviceBind):\(GatewayPort.services)"
      // Longer than clients keep idle connections (Traefik: 90 s), so that closing does not race with a request.
      "timeout http-keep-alive 10m"
      "timeout client \(max(configuration.timeouts.clientSeconds, 600))s"
      "timeout http-request \(max(configuration.timeouts.requestSeconds, 600))s"
      destinations(routing)
      "acl database var(sess.database) -m found"
      "tcp-request session reject unless database || { var(sess.route) -m found }"
      // During a hold, the router decides on database connections too.
      "tcp-request session set-var(sess.route) var(sess.database) if database"
      "tcp-request session set-var(sess.mode) str(tcp) if database"
      "tcp-request content accept if database"
      detection(withinMilliseconds: 100, expectsHTTP: "{ dst_port \(usualPorts) }")
      switchMode
      "use_backend %[var(sess.database)] if database !{ \(Self.isHolding) }"
      useHalfCloseRelay(if: "is_http")
      relayPartialPorts
      useRelay
    }
  }

  @Lines private func destinations(_ routing: ServiceRouting) -> [String] {
    for service in routing.services {
      set("route", Route(service).id, at: service.address)
      for port in service.httpPorts { set("mode", "http", at: service.address, port: port) }
      for port in service.tcpPorts { set("mode", "tcp", at: service.address, port: port) }
    }
    for purger in routing.purgers {
      set("route", Route(purger, socket: configuration.purgerSocket).id, at: purger.address)
      set("mode", "http", at: purger.address)
    }
    if let probe = routing.probe {
      set("route", Self.probeRoute, at: "\(probe.address)")
      set("mode", "http", at: "\(probe.address)")
    }
    for database in balancing.databases {
      set("database", database.backend(.primary), at: database.route.address, port: 5432)
      set("database", database.backend(.replica), at: database.route.replicaAddress, port: 5432)
    }
  }

  private func set(_ variable: String, _ value: String, at address: String, port: Int? = nil) -> String {
    "tcp-request session set-var(sess.\(variable)) str(\(value)) if { dst \(address) }"
      + (port.map { " { dst_port \($0) }" } ?? "")
  }

  func peerFrontend(_ routing: ServiceRouting) -> String {
    section("frontend tercet:peers") {
      "\(bind(routing, GatewayPort.peers)) accept-proxy"
      "timeout http-keep-alive 1m"
      // The sessions of a lost node may hold locks in this node's tasks.
      peerKeepalives("cli")
      receiveRoute
      switchMode
      relayPartialPorts
      useRelay
    }
  }

  func statusFrontend(_ routing: ServiceRouting) -> String {
    section("frontend tercet:status") {
      "mode http"
      bind(routing, GatewayPort.status)
      "option idle-close-on-response"
      answerWithReport
      answerRouteChecks
      "http-request return status 404"
    }
  }

  /// `transparent` permits an address that does not exist yet, as at boot.
  private func bind(_ routing: ServiceRouting, _ port: Int) -> String {
    "bind \(routing.gateway):\(port) transparent"
  }
}
