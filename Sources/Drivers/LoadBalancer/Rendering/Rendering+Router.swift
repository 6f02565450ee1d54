import Cluster

// The relay and the router, through which all routes lead. See `Rendering` for the reasons.

extension Rendering {
  /// Server options that send the client's address and `route/mode/hops` in a PROXY header.
  static let sendRoute = "send-proxy-v2 proxy-v2-options unique-id"

  /// Marks the 502 that a router generates when a server has received a request and not answered it, and other
  /// responses that a second attempt should replace.
  static let unansweredHeader = "x-tercet-unanswered"

  private static let unansweredError =
    "http-error status 502 content-type text/plain string \"The server gave no valid response.\\n\" "
    + "hdr cache-control no-cache hdr \(unansweredHeader) 1"

  /// Nodes whose checks are out of date may forward to each other. This many hops end such a loop.
  private static let hopLimit = 4

  /// Closes a request's connection to the router when its client stops sending. All later hops then do the same.
  static let httpRelay = "tercet:relay:http"
  /// Answers a client that has stopped sending, and so cannot tell when one has left.
  static let halfCloseRelay = "tercet:relay:half-close"

  /// Reads the header of `sendRoute`.
  @Lines var receiveRoute: [String] {
    "tcp-request session set-var(sess.route) fc_pp_unique_id,field(1,/)"
    "tcp-request session set-var(sess.mode) fc_pp_unique_id,field(2,/)"
    restoreHeldPort
    "tcp-request content set-var(txn.hops) fc_pp_unique_id,field(3,/),add(0)"
  }

  /// The last `tcp-request` rule of a frontend, and the options for HTTP.
  @Lines var switchMode: [String] {
    "acl is_http var(sess.mode) -m str http"
    "tcp-request content switch-mode http if is_http"
    httpOptions
  }

  @Lines var httpOptions: [String] {
    // Closing idle connections at a reload would race with the clients' next requests.
    "option idle-close-on-response"
    "option http-ignore-probes"
    acceptInvalid("request")
    failureLog
  }

  /// Programs such as `nc` shut down their side of the connection after the request, and others close it without
  /// waiting for the response. Browsers and the proxies between do so only to leave.
  func useHalfCloseRelay(if condition: String) -> String {
    "use_backend \(Self.halfCloseRelay) if \(condition) !{ req.fhdr(user-agent) -m beg Mozilla/ } "
      + "!{ req.fhdr(accept) -m sub text/event-stream }"
  }

  /// The end of each frontend that accepts clients.
  @Lines var useRelay: [String] {
    "unique-id-format %[var(sess.route)]/%[var(sess.mode)]/%[var(txn.hops,0)]"
    "use_backend %[var(sess.route)]:local:tcp "
      + "if !is_http !{ stopping } !{ \(Self.isHolding) } { \(hasServers(.local)) }"
    "use_backend tercet:relay:%[var(sess.mode)]"
  }

  static let httpRelays = [httpRelay, halfCloseRelay, compressingRelay]

  var relays: [String] {
    Self.httpRelays.map(relay) + [backend("tercet:relay:tcp", .tcp) { routerServer }]
  }

  private var routerServer: String { "server router \(localSocket("router")) \(Self.sendRoute)" }

  private func relay(_ name: String) -> String {
    backend(name, .http) {
      if name == Self.halfCloseRelay { "no option abortonclose" }
      if name == Self.compressingRelay { Self.compression }
      "option http-server-close"
      "http-reuse never"
      // The router must time out first. Otherwise it takes the relay for a client that has left, and logs no timeout.
      "timeout server \(configuration.timeouts.serverSeconds + 1)s"
      "retries 1"
      "retry-on conn-failure empty-response 425"
      "acl first_node var(txn.hops,0) -m int 0"
      "http-request disable-l7-retry unless METH_GET first_node !{ fe_name tercet:router }"
      "http-response set-status 502 reason 'Bad Gateway' if { res.hdr(\(Self.unansweredHeader)) -m found }"
      // If a server closes a reused connection, the router of HAProxy 3 closes its own instead of answering 502.
      Self.unansweredError
      "http-after-response del-header \(Self.unansweredHeader) if first_node !{ fe_name tercet:router }"
      countWait(isEntry: "first_node !{ fe_name tercet:router }")
      routerServer
    }
  }

  var router: String {
    section("frontend tercet:router") {
      "bind \(localSocket("router")) accept-proxy"
      receiveRoute
      peerConditions
      "acl published \(hasServers(.published))"
      "acl exhausted var(txn.hops) -m int ge \(Self.hopLimit)"
      "acl database var(sess.route) -m beg \(DatabaseProxy.backendPrefix)"
      "tcp-request content accept if database"
      findListeners
      choosePeer(.tcp)
      waitForChecks
      switchMode
      logErrorResponses
      logSlowResponses
      denyAmbiguousHeaders
      choosePeer(.http)
      Self.unansweredError
      // `retry-on` sees only the status, and an application's own 502 must not be repeated. 425 asks for a retry.
      "http-after-response set-status 425 if { res.hdr(\(Self.unansweredHeader)) -m found }"
      "unique-id-format %[var(sess.route)]/%[var(sess.mode)]/%[var(txn.hops),add(1)]"
      "use_backend tercet:relay:%[var(sess.mode)] if { stopping } !exhausted"
      useHold
      "use_backend %[var(sess.route)] if database"
      usePeer
      use(.local, if: "local { var(txn.hops) -m int le \(Self.hopLimit) }")
      // Plain TCP carries no hop count to a published port.
      use(.published, if: "published is_http !exhausted || published { var(txn.hops) -m int 0 }")
      useAwaitedPeers
      "use_backend tercet:unavailable if is_http"
    }
  }

  /// Has no servers, so it answers 503.
  var unavailable: String { backend("tercet:unavailable", .http) { showUnavailablePage } }

  /// A task may have moved since the last checks. If there seems to be none, or the request has been forwarded
  /// in vain, the router decides after the next checks.
  @Lines private var waitForChecks: [String] {
    let wait = "tcp-request content set-var(txn.waited) bool(1) if"
    let hasPeers = balancing.frontends.contains { !$0.elsewhere.isEmpty }
    let mayHaveMoved = balancing.routing != nil ? hasReachablePeer : hasPeers ? "TRUE" : "FALSE"
    "tcp-request inspect-delay 600ms"
    "\(wait) !local !peer !published \(mayHaveMoved) WAIT_END"
    "\(wait) { var(txn.hops) -m int 2 } !local WAIT_END"
    "\(wait) { var(txn.hops) -m int 3 } WAIT_END"
  }

  private func use(_ tier: Route.Tier, if condition: String) -> String {
    "use_backend %[var(sess.route)]:\(tier):%[var(sess.mode)] if \(condition)"
  }

  func hasServers(_ tier: Route.Tier) -> String { "var(sess.route),concat(:\(tier):tcp),nbsrv -m int gt 0" }
}
