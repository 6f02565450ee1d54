import Cluster

// The one exchange between two nodes. Each checks the other four times a second, however many stacks there are, and gets
// a `PeerReport`. The check names the report that it has, so an idle node answers only 304.

extension Rendering {
  private static let reportPath = "/report"
  private static let reportHeader = "x-tercet-report"
  private static let knownHeader = "x-tercet-known"
  /// A report has to fit into `tune.bufsize`. That is enough for about 900 routes; further ones count as unknown.
  private static let reportBytes = 64 << 10
  /// The most that an entry takes beside its key.
  private static let entryBytes = 24

  /// The request of a check of another node. With keep-alive the check ends by a reset, which conntrack forgets after
  /// 10 s. After an orderly close it would keep each check for 120 s.
  static func peerRequest(_ path: String) -> String {
    "http-check send meth GET uri \(path) hdr connection keep-alive"
  }

  /// The interval also limits a check's time to connect, so a silent peer is down after 1.1 s at most.
  static let peerCheck = "check inter 250ms fastinter 50ms rise 1 fall 3"

  static func checkedServer(_ peer: ServiceRouting.Peer) -> String { "tercet:peer:\(peer.name)/\(peer.name)" }

  /// A variable keeps its value if the answer lacks the header, or the report lacks the database.
  func reportCheck(of peer: ServiceRouting.Peer) -> String {
    let stored = PeerReport.variable(of: peer.name)
    let report = "res.fhdr(\(Self.reportHeader))"
    return section("backend tercet:peer:\(peer.name)") {
      "option httpchk"
      Self.peerRequest(Self.reportPath) + " hdr \(Self.knownHeader) %[var(\(stored),none),xxh64,hex]"
      "http-check expect status 200,304,404"
      "http-check set-var(\(stored)) \(report)"
      "http-check set-var(\(PeerReport.statusVariable(of: peer.name))) status"
      for database in balancing.databases {
        "http-check set-var(\(database.variable(of: peer))) \(report),json_query('$.\(database.id)',int)"
      }
      noteAnswer(of: peer)
      "server \(peer.name) \(peer.gateway):\(GatewayPort.status) \(Self.peerCheck)"
    }
  }

  /// The rules for the status frontend.
  @Lines var answerWithReport: [String] {
    "acl report path \(Self.reportPath)"
    "http-request set-var-fmt(txn.report) '\(reportFormat)' if report"
    "http-request set-var(txn.digest) var(txn.report),xxh64,hex if report"
    "http-request return status 304 if report { req.hdr(\(Self.knownHeader)),strcmp(txn.digest) eq 0 }"
    "http-request return status 200 hdr \(Self.reportHeader) %[var(txn.report)] if report"
  }

  private var reportFormat: String {
    let roles = balancing.databases.map { (key: $0.id, value: "%[var(\($0.committedVariable))]") }
    let loads = routes.map { route in
      let requests = route.spills ? "%[\(Self.ownRequests(of: route))]" : "\(PeerReport.saturated)"
      return (key: route.id, value: "\"%[nbsrv(\(route.backend(.local, .tcp)))]/\(requests)\"")
    }
    var bytes = 0
    var entries = (roles + loads).prefix { entry in
      bytes += entry.key.utf8.count + Self.entryBytes
      return bytes <= Self.reportBytes
    }
    let others = bytes <= Self.reportBytes ? PeerReport.noTask : PeerReport.unknown
    entries.append((PeerReport.otherRoutes, "\"\(others)\""))
    return "{" + entries.map { "\"\($0.key)\":\($0.value)" }.joined(separator: ",") + "}"
  }

  /// The rules for the router: they set `txn.offer` to a peer's `TASKS/REQUESTS` for `sess.route`.
  ///
  /// No converter takes a key from a variable. So the route is put in front of the report, and a regular expression refers
  /// back to it.
  @Lines func readOffer(of peer: ServiceRouting.Peer, _ mode: Mode, if condition: String) -> [String] {
    let pattern = #"^([^=]+)=(?:.*?\x22(?:\\1|[\#(PeerReport.otherRoutes)])\x22:\x22([0-9/]+))?.*"#
    let statuses = PeerReport.statuses.map(String.init).joined(separator: " ")
    "\(mode.requestRule) set-var(txn.offer) "
      + #""var(sess.route),concat(=,\#(PeerReport.variable(of: peer.name))),regsub('\#(pattern)','0\\2')" "#
      + "if \(condition)"
    "\(mode.requestRule) set-var(txn.offer) str(\(PeerReport.unknown)) "
      + "if \(condition) !{ var(\(PeerReport.statusVariable(of: peer.name))) -m int \(statuses) }"
  }

  /// The rules for the status frontend. HAProxy outlives its tercetd, so after a stopped upgrade a peer may
  /// still have a configuration of 0.5.0 or earlier. That checks each route on its own, and passes no request
  /// to a node that answers 404.
  @Lines var answerRouteChecks: [String] {
    "http-request set-var(sess.route) path,field(3,/)"
    "http-request return status 200 if { path_beg /routes/ } { \(hasServers(.local)) }"
  }
}
