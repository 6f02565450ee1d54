import Cluster
import Timing

// Silent peers. Their checks fail within about a second, after which new requests avoid them.
//
// HAProxy can close a server's sessions only at that moment, which suits only the shortest tolerance. With a longer
// one the sessions stay until `LoadBalancer.closeStaleSessions` or TCP's keepalives end them, and a request that has no
// other server waits for the peer.

extension Rendering {
  static let reachableBackend = "tercet:reachable"
  static let awaitBackendPrefix = "tercet:await:"
  /// Holds `graceSeconds`, for a tercetd that has just started.
  static let graceVariable = "proc.grace"
  /// Two checks have gone unanswered.
  static let suspectMilliseconds = 600
  /// Three checks have gone unanswered.
  static let silentMilliseconds = 1_100
  /// An attempt is shorter than TCP's own repetition of a SYN, so that a healed link is used at once.
  private static let awaitAttemptMilliseconds = 500

  var tolerance: Tolerance { balancing.routing?.tolerance ?? .shortest }

  /// How long a peer keeps its sessions after its checks have failed.
  var graceSeconds: Int { (tolerance.extending(.zero).milliseconds + 999) / 1_000 }

  /// The peers that requests and database connections wait for.
  var awaitedPeers: [ServiceRouting.Peer] { graceSeconds > 0 ? balancing.routing?.peers ?? [] : [] }

  /// The keepalive settings for the `cli` or `srv` side of a connection between peers.
  @Lines func peerKeepalives(_ side: String) -> [String] {
    "\(side)tcpka-idle 1s"
    "\(side)tcpka-intvl 1s"
    "\(side)tcpka-cnt \(3 + graceSeconds)"
  }

  // MARK: Checks

  /// Counts the peers that answer at all.
  func reachablePeers(_ routing: ServiceRouting) -> String {
    section("backend \(Self.reachableBackend)") {
      for peer in routing.peers {
        "server \(peer.name) \(peer.gateway):\(GatewayPort.status) track \(Self.checkedServer(peer))"
      }
    }
  }

  /// The end of a peer's check.
  func noteAnswer(of peer: ServiceRouting.Peer) -> [String] {
    [Self.answerTime, answerTime(of: peer)].map { "http-check set-var(\($0)) date(0,ms)" }
  }

  /// Sets the time that `routerClock` reads.
  static let readClock = "set-var(txn.now) date(0,ms)"
  /// A `tcp-request` rule whose condition reads the date itself waits for it to change, until the inspect delay ends.
  static let routerClock = "var(txn.now)"

  private static let answerTime = "proc.peer_answered_at"
  private func answerTime(of peer: ServiceRouting.Peer) -> String {
    "proc.answered_at_\(fingerprint(peer.name))"
  }

  /// A peer that falls silent in the middle of an HTTP check stays up for 1.6 s, so the last answer's age counts too.
  var hasReachablePeer: String {
    "{ nbsrv(\(Self.reachableBackend)) gt 0 } "
      + "!{ \(Self.routerClock),sub(\(Self.answerTime)) gt \(Self.silentMilliseconds) }"
  }

  /// A condition on the age of a peer's last answer. It is false for a peer that this worker has never heard.
  func isSilent(
    _ peer: ServiceRouting.Peer, forMilliseconds range: ClosedRange<Int>, clock: String = "date(0,ms)"
  ) -> String {
    "{ \(clock),sub(\(answerTime(of: peer))) -m int \(range.lowerBound):\(range.upperBound) }"
  }

  // MARK: Waiting

  /// The rules for the router, once neither a task nor a peer is left.
  @Lines var useAwaitedPeers: [String] {
    for peer in awaitedPeers {
      let isSuspect = isSilent(peer, forMilliseconds: Self.suspectMilliseconds...tolerance.lease.milliseconds)
      "use_backend \(Self.awaitBackendPrefix)\(peer.name):%[var(sess.mode)] if !exhausted \(isSuspect)"
    }
  }

  /// Keeps trying to connect to the chosen server until the tolerance is over.
  @Lines private var awaitServer: [String] {
    "no option redispatch"
    "timeout connect \(Self.awaitAttemptMilliseconds)ms"
    "retries \(tolerance.duration.milliseconds / Self.awaitAttemptMilliseconds)"
  }

  func awaitBackends(of peer: ServiceRouting.Peer) -> [String] {
    Mode.allCases.map { mode in
      backend("\(Self.awaitBackendPrefix)\(peer.name):\(mode)", mode) {
        awaitServer
        peerKeepalives("srv")
        if mode == .http, !balancing.routed.isEmpty { "http-error \(Self.unavailablePage)" }
        "server \(peer.name) \(peer.gateway):\(GatewayPort.peers) \(Self.sendRoute) pool-max-conn 0"
      }
    }
  }
}
