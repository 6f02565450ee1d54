import Cluster

// Passing requests and connections to a peer, because this node has no task or its tasks are busy.
//
// The router counts running HTTP requests by route and by destination. A peer's load is the number of its own clients'
// requests, from its `PeerReport`, and of those that this node has sent there, for each of its tasks. The peer with the
// lowest load is chosen, in the own zone if one qualifies. A request spills over from busy tasks only to a peer whose load
// is lower than theirs, so two busy nodes keep their requests. Only the first node spills, and a peer serves what it gets.

extension Rendering {
  static let forwardBackendPrefix = "tercet:forward:"
  static let localServers = "var(sess.route),concat(:local:tcp),nbsrv"

  /// Running requests for each task, from which on a node is busy.
  private static let busyRequests = 4
  /// The requests of a cache or a router mostly wait for a backend, whose own requests spill.
  private static let busyProxyRequests = 64
  /// A rank is a load times this, plus a smaller random number that decides between equal loads.
  private static let rankUnit = 1_024
  private static let table = "tercet:load"

  /// An entry that a running request refers to never expires.
  var loadTable: String {
    section("backend \(Self.table)") { "stick-table type string len 512 size 64k expire 1s store conn_cur" }
  }

  /// The running requests of this node's own clients, wherever they are served.
  static func ownRequests(of route: Route) -> String { "str(\(route.id)),table_conn_cur(\(table))" }

  /// The conditions for the router, before its first rule that names one of these conditions.
  @Lines var peerConditions: [String] {
    "acl local var(txn.tasks) -m int gt 0"
    "acl peer var(txn.peer) -m found"
    "acl seeks var(txn.best) -m found"
    "acl own_client var(txn.hops) -m int 0"
  }

  /// The rules for the router: they set `txn.tasks`, and `txn.peer` if a peer is better than this node's
  /// tasks. The rules for TCP run again when a wait has ended, and those for HTTP once the request has
  /// arrived.
  @Lines func choosePeer(_ mode: Mode) -> [String] {
    let rule = mode.requestRule
    let peers = balancing.routing?.peers ?? []
    "\(rule) \(Self.readClock)"
    "\(rule) set-var(txn.tasks) \(Self.localServers)"
    countOnlyListeners(mode)
    "\(rule) unset-var(txn.peer)"
    "\(rule) unset-var(txn.best)"
    "\(rule) set-var(txn.best) int(\(Int.max)) if !local"
    if mode == .http { seekPeerWhileBusy }
    for peer in peers where peer.isInSameZone { consider(peer, mode) }
    "\(rule) unset-var(txn.best) if peer"
    for peer in peers where !peer.isInSameZone { consider(peer, mode) }
    fallBackWithoutListener(mode)
    if mode == .http { countRequest }
  }

  var usePeer: String {
    "use_backend \(Self.forwardBackendPrefix)%[var(txn.peer)]:%[var(sess.mode)] if peer !exhausted"
  }

  /// Loads are hundredths of a request for each task.
  @Lines private var seekPeerWhileBusy: [String] {
    let proxies = routes.filter(\.isProxy)
    "http-request set-var(txn.load) \(running(":local")),mul(100),div(txn.tasks) if own_client local"
    if !proxies.isEmpty {
      acl("proxy var(sess.route) -m str", proxies.map(\.id))
      "http-request unset-var(txn.load) if proxy { var(txn.load) -m int lt \(Self.busyProxyRequests * 100) }"
    }
    "http-request set-var(txn.best) var(txn.load),mul(\(Self.rankUnit)) "
      + "if { var(txn.load) -m int ge \(Self.busyRequests * 100) }"
  }

  /// Chooses the peer if its rank is below `txn.best`.
  @Lines private func consider(_ peer: ServiceRouting.Peer, _ mode: Mode) -> [String] {
    let set = "\(mode.requestRule) set-var"
    let isOutdated = isSilent(
      peer, forMilliseconds: Self.silentMilliseconds...Int.max, clock: Self.routerClock)
    let hasTasks = "{ srv_is_up(\(Self.checkedServer(peer))) } { var(txn.their_tasks) -m int gt 0 }"
    readOffer(of: peer, mode, if: "seeks")
    "\(set)(txn.their_tasks) var(txn.offer),field(1,/),add(0) if seeks"
    "\(set)(txn.rank) var(txn.offer),field(2,/),add(0) if seeks"
    "\(set)(txn.rank) int(\(PeerReport.saturated)) if seeks \(isOutdated)"
    "\(set)(txn.rank) \(running(":to:\(peer.name)")),add(txn.rank),mul(100),div(txn.their_tasks),"
      + "mul(\(Self.rankUnit)) if seeks"
    "\(set)(txn.rank) rand(\(Self.rankUnit)),add(txn.rank) if seeks"
    "\(set)(txn.spare) str(\(peer.name)) if seeks \(hasTasks)"
    "\(set)(txn.peer) str(\(peer.name)) if seeks \(hasTasks) "
      + "{ var(txn.rank),sub(txn.best) lt 0 } !\(isClosed(peer))"
    "\(set)(txn.best) var(txn.rank) if seeks { var(txn.peer) -m str \(peer.name) }"
  }

  @Lines private var countRequest: [String] {
    "http-request track-sc0 var(sess.route) table \(Self.table) if own_client local"
    "http-request track-sc1 var(sess.route),concat(:to:,txn.peer) table \(Self.table) if peer"
    "http-request track-sc1 var(sess.route),concat(:local) table \(Self.table) if own_client local !peer"
  }

  private func running(_ destination: String) -> String {
    "var(sess.route),concat(\(destination)),table_conn_cur(\(Self.table))"
  }

  /// All routes share these backends.
  func forwardBackends(of peer: ServiceRouting.Peer) -> [String] {
    Mode.allCases.map { mode in
      backend("\(Self.forwardBackendPrefix)\(peer.name):\(mode)", mode) {
        peerKeepalives("srv")
        if mode == .http { "http-reuse always" }
        if mode == .http, !balancing.routed.isEmpty { "http-error \(Self.unavailablePage)" }
        "server \(peer.name) \(peer.gateway):\(GatewayPort.peers) \(Self.sendRoute)"
          + (graceSeconds == 0 ? " on-marked-down shutdown-sessions" : "")
          + (mode == .http ? " \(Route.pool)" : "") + " track \(Self.checkedServer(peer))"
        rerouteServer
      }
    }
  }
}
