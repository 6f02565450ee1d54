import Cluster
import Timing

// The replacement of a primary that has failed.

extension DatabaseDecision {
  /// Promotes the secondary if the primary has failed. If the secondary cannot take over, the database waits for either.
  mutating func failOver(_ pair: Pair) -> Ruling? {
    guard let failure = failureOfPrimary(pair) else { return nil }
    let isUnheard = failure == .primaryLost || failure == .primaryManagerLost
    if isUnheard, mustKeepUnheardPrimary(pair) { return .wait }
    if canTakeOver(pair.secondary) { return promote(pair, because: failure) }
    // If either copy lacks commits, `offerTakeover` reports that with its remedy.
    guard failure != .primaryBehind, copies.lack(of: pair.secondary, as: .successor) == nil else {
      return .wait
    }
    let obstacle = copies.verdict(on: pair.secondary, as: .successor).obstacle.map { ": \($0)" } ?? ""
    note(
      .databasePrimaryLost, on: pair.primary,
      ": \(pair.primary) does not answer, and \(pair.secondary) cannot take over\(obstacle)")
    return .wait
  }

  func promote(_ pair: Pair, because reason: DatabaseTransition.Reason?) -> Ruling {
    .step(to: .promoting(primary: pair.secondary, from: pair.primary), reason: reason)
  }

  /// Whether the silence of the primary's node does not justify a promotion: after `tercetd recover` has rebuilt the
  /// cluster from one manager's log, or while another manager should decide.
  mutating func mustKeepUnheardPrimary(_ pair: Pair) -> Bool {
    guard database.isInDoubt else { return awaitsMediator(toReach: pair.primary) }
    // The recovery may have lost the step by which the primary went on alone. Its server then still takes commits.
    note(
      .databasePrimaryLost, on: pair.primary,
      ": \(pair.primary) is lost, and since the recovery nobody knows whether \(pair.secondary) has all its "
        + "commits. If it is lost for good: \(copies.takeover(on: pair.secondary))")
    return true
  }

  /// The reason to replace the primary; nil while it serves, or may soon.
  mutating func failureOfPrimary(_ pair: Pair) -> DatabaseTransition.Reason? {
    // The secondary's probe fails at the first delay, so the server gets the same time as its manager. That time also
    // runs while the manager is heard.
    let isServerLost =
      !reachesPrimary(pair.secondary)
      && hasHeld(.primaryUnreached(database: name), for: settings.suspicionLasts)
    let silence = input.silenceAsLeader(of: pair.primary)
    guard silence < settings.databaseFailoverAfter else {
      return isServerLost ? .primaryLost : failureOfManager(pair, silentFor: silence)
    }
    decideAgain(after: settings.databaseFailoverAfter, elapsed: silence)
    return failureOfServer(pair)
  }

  /// Whether, by its last report, the secondary gets answers from the primary's server. Without such a report nothing
  /// speaks for that server. That alone promotes nobody, because `canTakeOver` needs the secondary's report.
  private func reachesPrimary(_ secondary: String) -> Bool {
    guard let seen = lastSeen(on: secondary) else { return false }
    return seen.reachesPrimary
  }

  /// Only the primary's manager is away, as in an upgrade. It gets `databaseManagerGrace` to return.
  private mutating func failureOfManager(_ pair: Pair, silentFor silence: Duration) -> DatabaseTransition
    .Reason?
  {
    let isRemoved = input.state.nodes[pair.primary]?.isRemovedManager != nil
    if isRemoved || silence >= settings.databaseManagerGrace { return .primaryManagerLost }
    if reachesPrimary(pair.secondary) {
      note(
        .databaseManagerAway, on: pair.primary,
        ": the manager on \(pair.primary) is away; its server still streams to \(pair.secondary)")
    }
    return nil
  }

  /// The primary's node is heard, so its report decides.
  private mutating func failureOfServer(_ pair: Pair) -> DatabaseTransition.Reason? {
    // The primary's data lacks acknowledged commits, as after a return to a snapshot.
    if copies.lack(of: pair.primary) != nil { return .primaryBehind }
    // The primary has rebooted, and stays stopped only until its secondary reports or `relax_after` has
    // passed.
    if copies.awaitsComparison(pair.primary) { return nil }
    // A promotion cannot be taken back, and freeing space on the primary would no longer help.
    let secondaryHealth = lastSeen(on: pair.secondary)?.health
    guard secondaryHealth != .diskFull, secondaryHealth != .damaged else { return nil }
    guard let fault = fault(of: pair.primary) else { return nil }
    // The node reports a server as hung only after it has not answered for ten seconds, so no further wait is needed.
    if fault == .primaryHung { return fault }
    // The node restarts its server, which is quicker than a failover. A requested restart gets longer.
    let isRestarting = database.request?.kind == .restart && database.request?.nodes.first == pair.primary
    let patience = isRestarting ? settings.switchoverWithin : settings.databaseRestartWithin
    return hasHeld(.primaryDown(database: name), for: patience) ? fault : nil
  }

  /// A node that reports no server counts as one whose server is down: it cannot restart a server that it
  /// does not see.
  private func fault(of primary: String) -> DatabaseTransition.Reason? {
    guard let seen = lastSeen(on: primary) else { return .primaryDown }
    switch seen.health {
    case .hung: return .primaryHung
    case .diskFull: return .primaryDiskFull
    case .damaged: return .primaryDamaged
    case .overloaded: return nil
    case .healthy: return seen.primary == nil ? .primaryDown : nil
    }
  }
}
