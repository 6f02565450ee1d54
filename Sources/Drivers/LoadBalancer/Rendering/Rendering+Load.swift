import Cluster

// Spilling HTTP requests over to peers while this node's tasks are busy.
//
// The router counts the running requests of the node's own clients, by route and by tier. Each node sends its
// count and its number of tasks with its checks of the peers. A request spills if a peer's tasks, with their
// own clients and what has spilled there already, have less to do than this node's. So two busy nodes keep
// their requests. Only the first node decides, and a peer serves what it gets.

extension Rendering {
  /// Running requests for each task, from which on a node is busy.
  private static let busyRequests = 4
  /// The requests of a cache or a router mostly wait for a backend, whose own requests spill.
  private static let busyProxyRequests = 64

  private static let table = "tercet:load"
  /// `TIER/TASKS/REQUESTS`. Older versions neither send nor read it, and so get no spilled request.
  private static let loadHeader = "x-tercet-load"
  /// A stored report is `requests * taskUnit + tasks`.
  private static let taskUnit = 1 << 14

  /// An entry that a running request refers to never expires. The report of a silent peer does.
  var loadTable: String {
    section("backend \(Self.table)") {
      "stick-table type string len 256 size 64k expire 1s store conn_cur,gpt0"
    }
  }

  /// For `http-check send`. Two nodes are in the same tier for each other.
  func loadReport(of route: Route, to tier: Route.Tier) -> String {
    guard route.spills else { return "" }
    return " hdr \(Self.loadHeader) \(tier)/%[nbsrv(\(route.backend(.local, .tcp)))]"
      + "/%[str(\(route.id)),table_conn_cur(\(Self.table))]"
  }

  /// For the status frontend. The latest report stands for all peers of its tier.
  @Lines var storeLoadReport: [String] {
    let field = "req.hdr(\(Self.loadHeader)),field"
    "http-request set-var(txn.tier) \(field)(1,/)"
    "http-request set-var(txn.tasks) \(field)(2,/),add(0)"
    "acl has_tasks var(txn.tasks) -m int gt 0"
    "http-request track-sc0 var(sess.route),concat(:,txn.tier,:report) table \(Self.table) if has_tasks"
    "http-request sc-set-gpt0(0) \(field)(3,/),mul(\(Self.taskUnit)),add(txn.tasks) if has_tasks"
  }

  /// For the router: sets `txn.tier` for the node's own clients. Loads are hundredths of a request per task.
  @Lines var chooseTierByLoad: [String] {
    let proxies = routes.filter(\.isProxy)
    "acl own_client var(txn.hops) -m int 0"
    "http-request set-var(txn.tasks) var(sess.route),concat(:local:tcp),nbsrv"
    "http-request set-var(txn.load) \(running(.local)),mul(100),div(txn.tasks) if own_client local"
    for route in proxies { "acl proxy var(sess.route) -m str \(route.id)" }
    if !proxies.isEmpty {
      "http-request unset-var(txn.load) if proxy { var(txn.load) -m int lt \(Self.busyProxyRequests * 100) }"
    }
    "acl busy var(txn.load) -m int ge \(Self.busyRequests * 100)"
    spill(to: .zone)
    spill(to: .remote)
    "http-request set-var(txn.tier,ifnotset) str(local) if own_client local"
    "http-request track-sc0 var(sess.route) table \(Self.table) if own_client local"
    "http-request track-sc1 var(sess.route),concat(:,txn.tier) table \(Self.table) if own_client local"
  }

  var useSpillTier: String {
    "use_backend %[var(sess.route)]:%[var(txn.tier)]:http if { var(txn.tier) -m str zone remote }"
  }

  @Lines private func spill(to tier: Route.Tier) -> [String] {
    let report = "var(sess.route),concat(:\(tier):report),table_gpt0(\(Self.table))"
    let load = "\(running(tier)),div(txn.peers),add(txn.theirs),mul(100),div(txn.tasks)"
    "http-request set-var(txn.tasks) \(report),mod(\(Self.taskUnit)) if busy"
    "http-request set-var(txn.theirs) \(report),div(\(Self.taskUnit)) if busy"
    "http-request set-var(txn.peers) var(sess.route),concat(:\(tier):tcp),nbsrv if busy"
    "http-request set-var(txn.tier,ifnotset) str(\(tier)) "
      + "if busy \(tier) { var(txn.tasks) -m int gt 0 } { \(load),sub(txn.load) lt 0 }"
  }

  private func running(_ tier: Route.Tier) -> String {
    "var(sess.route),concat(:\(tier)),table_conn_cur(\(Self.table))"
  }
}
