import Cluster
import Timing

// The questions that several rules ask about nodes and servers. Each says what a missing report means.

extension DatabaseDecision {
  // MARK: The log's records of nodes. A node that the log no longer has is neither ready, active nor drained.

  func isMarkedReady(_ node: String) -> Bool { input.state.nodes[node]?.health == .ready }
  func isMarkedLost(_ node: String) -> Bool { input.state.nodes[node]?.health == .lost }
  func isActive(_ node: String) -> Bool { input.state.nodes[node]?.availability == .active }
  func isDrained(_ node: String) -> Bool { input.state.nodes[node]?.availability == .drained }

  // MARK: Silence

  /// Whether the node has been silent for `nodeLostAfter`. The log marks it as lost a moment later.
  func isLost(_ node: String) -> Bool { input.silence(of: node) >= settings.nodeLostAfter }

  /// Whether a node was heard within half of `suspectAfter`, which a step that cannot be undone requires of its target.
  /// Unlike `isLost`, this counts the time for which this manager was paused: that time shows no sign of life.
  mutating func isHeardNow(_ node: String) -> Bool {
    if input.age(of: node).nanoseconds < settings.suspectAfter.nanoseconds / 2 { return true }
    if !isLost(node) { decideAgain(after: .milliseconds(50)) }
    return false
  }

  // MARK: Servers

  /// The server in the node's last report, however old that is. Nil if that report has none.
  func lastSeen(on node: String) -> DatabaseObservation? { input.database(name, on: node) }

  /// Whether the node reports a server that runs as a primary. Without a report it counts as not running, so no rule
  /// relies on it.
  func runsAsPrimary(_ node: String) -> Bool { copies[node]?.primary != nil }

  /// Whether the primary reports that the secondary streams from it. It is `unreported` while no running primary
  /// reports, which is evidence of neither.
  func following(_ pair: Pair) -> DatabaseCopies.Following {
    copies.following(of: pair.primary, by: pair.secondary)
  }

  /// For how long commits have waited for a reply from the secondary. Nil while it replies, and without the primary's
  /// report.
  func silenceOfStandby(on primary: String) -> Duration? { copies[primary]?.primary?.standbySilence }

  /// Whether the secondary's server can be promoted now. Every promotion requires this, and a secondary without a
  /// report never can be.
  ///
  /// - Its server runs as a standby, or has been starting as one for `databaseStartWithin`. A starting standby never
  ///   accepts connections without its primary if that was in a transaction with many savepoints.
  /// - Its data is this database's, is neither damaged nor hung, and reaches every commit that is known to be
  ///   acknowledged. After a reboot it is first compared with the primary's data. If the primary does not report, that
  ///   comparison is waived after `databaseRestartWithin`, because a power cut may bring both back seconds apart.
  /// - Its node is heard now. If it fell silent together with the primary, a primary that returns alone would have to
  ///   wait for it.
  mutating func canTakeOver(_ secondary: String) -> Bool {
    guard let seen = copies[secondary] else { return false }
    let runs =
      seen.follower != nil
      || seen.isRecovering && hasHeld(.secondaryStarting(database: name), for: settings.databaseStartWithin)
    let mayServe =
      switch copies.verdict(on: secondary, as: .successor) {
      case .serve: true
      case .serveUncompared:
        hasHeld(.successorUncompared(database: name), for: settings.databaseRestartWithin)
      case .wait, .follow, .replace: false
      }
    return runs && mayServe && isHeardNow(secondary)
  }
}

extension DatabaseCopies {
  /// Whether a working primary may be given up for the standby on this node: it runs, is fit for a switchover, and is not
  /// known to lack commits. A standby without a report is not chosen, so the primary stays.
  func canReplacePrimary(on node: String) -> Bool {
    guard let seen = self[node], seen.follower != nil, seen.allowsSwitchover else { return false }
    return !seen.isUnproven || verdict(on: node, as: .successor).obstacle == nil
  }
}
