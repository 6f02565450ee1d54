import Cluster
import Timing

// Keeps the primary in a zone that visitors can reach, by each node's probe of the outside. A wrong probe can cause a
// needless move, but never a lost commit.

extension DatabaseDecision {
  /// Time for a probe's result to reach the leader.
  private static let reportTime = Duration.milliseconds(500)

  /// Moves a running primary to its secondary if only that node reaches the outside: by a switchover while the secondary
  /// follows, and otherwise by a promotion.
  mutating func followVisitors(_ pair: Pair) -> Ruling? {
    guard following(pair) != .unreported, visitorsReachOnlySecondary(pair) else { return nil }
    let lasted = timers.duration(of: .outsideLost(database: name))
    let isReplicating = following(pair) == .follows && silenceOfStandby(on: pair.primary) == nil
    return isReplicating
      ? switchOverForVisitors(pair, after: lasted) : failOverForVisitors(pair, after: lasted)
  }

  /// This rule does not apply while the database is in doubt: after `tercetd recover`, the log may lack steps
  /// of the database, until both servers are seen in step.
  func visitorsReachOnlySecondary(_ pair: Pair) -> Bool {
    input.onlyOutsideReaches(pair.secondary, not: pair.primary) && !database.isInDoubt
  }

  private mutating func switchOverForVisitors(_ pair: Pair, after lasted: Duration) -> Ruling? {
    guard copies.canReplacePrimary(on: pair.secondary) else { return nil }
    let damping = (outsideMoves ?? OutsideMoves()).delay(settings.databaseOutsideAfter, at: input.now)
    guard isMoveDue(pair, after: lasted, atLeast: damping) else { return nil }
    if let seen = copies[pair.secondary], seen.delaysSwitchover { return nil }
    guard !needsFailoverRules(pair), isHeardNow(pair.secondary) else { return nil }
    recordMove()
    let cause = reason(toLeave: pair.primary) ?? .outsideUnreachable
    return .step(to: .switching(from: pair.primary, to: pair.secondary), reason: cause)
  }

  /// The primary must not go on alone meanwhile, because it could then not be replaced without loss.
  private mutating func failOverForVisitors(_ pair: Pair, after outsideLost: Duration) -> Ruling? {
    // One slow reply of the secondary must not cut a switchover's delay short.
    let lasted = min(outsideLost, timers.duration(of: .secondaryMissing(database: name)))
    if awaitsMediator(toReach: pair.secondary) { return .wait }
    guard copies.canReplacePrimary(on: pair.secondary) else { return nil }
    guard isMoveDue(pair, after: lasted, atLeast: .zero), canTakeOver(pair.secondary) else { return .wait }
    recordMove()
    return promote(pair, because: .outsideUnreachable)
  }

  /// A move waits for the tolerance, and until the secondary's probe could have failed too.
  private mutating func isMoveDue(_ pair: Pair, after lasted: Duration, atLeast least: Duration) -> Bool {
    let delay = max(detectionTime(ofProbeOn: pair.secondary), settings.tolerance.duration, least)
    if lasted >= delay { return true }
    decideAgain(after: delay, elapsed: lasted)
    note(
      .databaseMovePending, on: pair.primary,
      ": moves to \(pair.secondary) when \(pair.primary) has been without the outside for "
        + "\(DurationText(delay))")
    return false
  }

  private mutating func recordMove() {
    var moves = outsideMoves ?? OutsideMoves()
    moves.record(from: database.epoch, at: input.now)
    outsideMoves = moves
  }

  /// How long a primary in `sync` must at least wait for its secondary. One fault may have taken both the secondary and
  /// the outside from it, and its probe needs time to tell.
  var timeForOutsideProbe: Duration {
    guard case .sync(let primary, let secondary) = database.mode, input.outside(at: secondary) == .reached,
      isActive(secondary)
    else { return .zero }
    return detectionTime(ofProbeOn: primary)
  }

  /// Reports why a database stays in a zone that visitors cannot reach.
  mutating func noteUnreachablePrimary() {
    guard let primary = database.primary, input.outside(at: primary) == .lost else { return }
    if case .sync = database.mode { return }
    let other = input.state.nodes.values.first {
      database.specification.zones.contains($0.zone) && $0.health == .ready
        && input.onlyOutsideReaches($0.name, not: primary)
    }
    guard let other else { return }
    note(
      .databaseMovePending, on: primary,
      ": cannot move to \(other.name), which reaches the outside, until that has every commit")
  }

  /// A node without a probe has no result to wait for.
  private func detectionTime(ofProbeOn node: String) -> Duration {
    guard let probe = input.reports[node]?.outside else { return .zero }
    // A report may hold any number.
    return min(probe.detectionTime, .seconds(120)) + Self.reportTime
  }
}

extension ControllerInput {
  /// The result of a node's probe of the outside, by its last report.
  enum Outside {
    case reached, lost
    /// The node has no probe, or no result yet. No primary moves from or to it because of the outside.
    case unreported
  }

  func outside(at node: String) -> Outside {
    guard let probe = reports[node]?.outside else { return .unreported }
    return probe.isReachable ? .reached : .lost
  }

  /// Whether visitors reach the one node and not the other, and the one is not drained.
  func onlyOutsideReaches(_ node: String, not other: String) -> Bool {
    outside(at: other) == .lost && outside(at: node) == .reached && state.nodes[node]?.availability == .active
  }
}
