import Cluster

// Published ports, and forwarding to the same port of a node that is not on a cluster network.
//
// The source address does not prove that a request comes from another node's HAProxy, because containers are
// masqueraded to it. So each node sends its token with its checks, and the others return it with the requests that
// they forward.

extension Rendering {
  /// Where a frontend tells the other nodes' load balancers whether a server of its own is up.
  private static let monitorPath = "/.tercet/serves"

  /// Marks a request from another node: `HOPS/TOKEN/…`. Older versions send `1` and ignore the value.
  private static let hopHeader = "x-tercet-from-elsewhere"

  /// The variables that hold the other nodes' tokens.
  var peerTokenVariables: Set<String> { Set(balancing.frontends.flatMap(\.elsewhere).map(tokenVariable)) }

  private func tokenVariable(of node: Balancing.Server) -> String {
    "proc.token_\(fingerprint(node.address))"
  }

  func frontend(_ frontend: Balancing.Frontend) -> String {
    let isUnpublished = frontend.name == Balancing.Frontend.challengesOnly
    return section("frontend \(frontend.name)") {
      if isUnpublished { "mode http" }
      binds(frontend)
      if [HTTPChallenge.port, Self.httpsPort].contains(frontend.port) {
        acceptProxyProtocol(exceptFrom: frontend.elsewhere.map(\.address))
      }
      sourceACL("from_node", frontend.elsewhere.map(\.address))
      "tcp-request session set-var(sess.route) str(\(Route(frontend).id))"
      chooseMode(frontend)
      "tcp-request content set-var(txn.hops) int(1) if from_node { var(sess.mode) -m str tcp }"
      switchMode
      "acl monitor path \(Self.monitorPath)"
      accessLog(name: "%f %[var(sess.mode)]", unless: "monitor")
      monitor(frontend)
      answer(frontend.challenges)
      if isUnpublished {
        redirectToHTTPS
        respond("return status 404")
      } else {
        refusePurges(at: frontend)
        forwardedHeaders
      }
      ingressHandover(frontend)
      useHTTPSFrontend(from: frontend)
      useHalfCloseRelay(if: "is_http")
      useRelay
    }
  }

  @Lines private func binds(_ frontend: Balancing.Frontend) -> [String] {
    switch frontend.address {
    case let address? where address.contains(":") && !hasIPv6:
      // A frontend needs a listener.
      "bind \(localSocket("port\(frontend.port)"))"
    case let address?:
      "bind \(endpoint(address, frontend.port)) transparent"
    case nil:
      "bind \(endpoint(configuration.bind ?? "0.0.0.0", frontend.port))"
      // A socket for both versions would show IPv4 clients as ::ffff:a.b.c.d.
      if configuration.bind == nil, hasIPv6 { "bind \(endpoint("::", frontend.port)) v6only" }
      ingressBinds(frontend)
    }
  }

  @Lines func sourceACL(_ name: String, _ networks: [String]) -> [String] {
    if networks.isEmpty { "acl \(name) always_false" }
    acl("\(name) src", networks)
  }

  @Lines private func chooseMode(_ frontend: Balancing.Frontend) -> [String] {
    switch frontend.applicationProtocol {
    case .http?:
      "tcp-request session set-var(sess.mode) str(http)"
    case .tcp?:
      // Only the other nodes' checks are HTTP.
      let check = "GET \(Self.monitorPath) "
      "tcp-request session set-var(sess.mode) str(tcp)"
      "tcp-request inspect-delay 100ms"
      "tcp-request content set-var(sess.mode) str(http) "
        + "if from_node { req.payload(0,\(check.utf8.count)) -m str '\(check)' }"
    case nil:
      if frontend.port == 80 || Self.usualHTTPPorts.contains(frontend.targetPort) {
        detectionPreferringHTTP
      } else {
        detection(withinMilliseconds: 250, expectsHTTP: "FALSE")
      }
    }
  }

  @Lines private func monitor(_ frontend: Balancing.Frontend) -> [String] {
    for node in frontend.elsewhere {
      "http-request set-var(\(tokenVariable(of: node))) req.hdr(\(Self.hopHeader)),field(2,/),add(0) "
        + "if monitor { src \(node.address) }"
    }
    "http-request return status 200 hdr cache-control no-cache if monitor { \(hasServers(.local)) }"
    "http-request return status 503 hdr cache-control no-cache if monitor"
  }

  @Lines private var forwardedHeaders: [String] {
    let hop = "req.hdr(\(Self.hopHeader))"
    sourceACL("trusted", configuration.trustedProxies)
    "acl trusted \(hop) -m sub /\(token)"
    for name in ["x-forwarded-for", "x-real-ip", "forwarded"] {
      "http-request del-header \(name) if !trusted"
    }
    "option forwardfor if-none"
    "http-request set-var(txn.hops) \(hop),field(1,/),add(0) if { \(hop) -m reg '^[1-9](/|$)' }"
    "http-request del-header \(Self.hopHeader)"
  }

  func publishedBackends(of route: Route) -> [String] {
    guard !route.elsewhere.isEmpty else { return [] }
    func server(_ node: Balancing.Server) -> String {
      "server \(node.name) \(endpoint(node.address, node.port))"
    }
    let tcp = backend(of: route, .published, .tcp) {
      // A node without servers of its own answers 503. One of an older version has its site answer, which may take
      // a while.
      "option httpchk"
      Self.peerRequest(Self.monitorPath) + " hdr \(Self.hopHeader) 1/\(token)"
      "http-check expect ! status 503"
      "timeout check 5s"
      for node in route.elsewhere { "\(server(node)) check inter 250ms fastinter 50ms rise 1 fall 2" }
    }
    let tokens = route.elsewhere.map { "/%[var(\(tokenVariable(of: $0)))]" }.joined()
    let http = backend(of: route, .published, .http) {
      "http-request set-header \(Self.hopHeader) %[var(txn.hops),add(1)]\(tokens)"
      for node in route.elsewhere {
        "\(server(node)) \(Route.pool) track \(route.backend(.published, .tcp))/\(node.name)"
      }
    }
    return [tcp, http]
  }
}
