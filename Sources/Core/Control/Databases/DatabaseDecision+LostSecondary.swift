import Cluster
import Timing

// The primary's wait for a secondary that does not follow, and its way on without it.

extension DatabaseDecision {
  /// A standby needs up to this long to stream again over a healed link.
  private static let reconnectTime = Duration.seconds(2)

  /// The step after which commits no longer wait for the secondary, and the secondary can no longer be promoted.
  func goOnAlone(_ pair: Pair) -> Ruling {
    .step(to: .solo(primary: pair.primary), reason: reason(toDrop: pair.secondary))
  }

  private func reason(toDrop secondary: String) -> DatabaseTransition.Reason {
    if case .sync = database.mode, copies[secondary]?.health == .damaged { return .secondaryDamaged }
    return reason(toLeave: secondary) ?? .secondaryLost
  }

  /// Whether the primary has waited for its secondary for `relax_after`.
  ///
  /// Only the primary's report starts this wait. The silence of the secondary's manager does not, because its server may
  /// still follow. Neither does a missing report of the primary, which may then need the secondary for a failover.
  mutating func hasWaitedForSecondary(_ pair: Pair) -> Bool {
    // Postgres lists a silent standby until `wal_sender_timeout`, but commits have waited since its last reply.
    let silence = silenceOfStandby(on: pair.primary)
    guard silence != nil || following(pair) == .doesNotFollow || copies.awaitsComparison(pair.primary) else {
      return false
    }
    guard let relaxAfter = database.specification.relaxAfter else {
      noteBlockedWrites(pair)
      return false
    }
    let patience = max(patience(with: pair.secondary, relaxAfter: relaxAfter), timeForOutsideProbe)
    if hasHeld(.secondaryMissing(database: name), for: patience) || (silence ?? .zero) >= patience {
      return true
    }
    noteComparison(pair, within: patience)
    return false
  }

  /// `relax_after`, adapted to the secondary's node and to the cluster's tolerance.
  func patience(with secondary: String, relaxAfter: Duration) -> Duration {
    // A drained secondary was probably switched off, so allow only for a brief loss of connection.
    if isDrained(secondary) { return min(relaxAfter, .seconds(1)) }
    guard settings.tolerance > .shortest else { return relaxAfter }
    let mayBeBack = input.silence(of: secondary) < settings.nodeHeardWithin
    return max(relaxAfter, settings.tolerance.duration + (mayBeBack ? Self.reconnectTime : .zero))
  }

  private mutating func noteBlockedWrites(_ pair: Pair) {
    let isEmpty = copies[pair.secondary]?.data == .absent
    note(
      .databaseWritesBlocked, on: pair.secondary,
      ": its secondary \(isEmpty ? "has lost its data" : "does not answer"), writes wait for it "
        + "(relax_after: never); deploy it with a time for relax_after to have it "
        + (isEmpty || database.isInDoubt ? "copied anew" : "go on alone"))
  }

  /// A rebooted primary may have returned from a snapshot. So it stays stopped until its secondary reports, or the wait ends.
  mutating func noteComparison(_ pair: Pair, within patience: Duration) {
    guard copies.awaitsComparison(pair.primary) else { return }
    note(
      .databaseWritesBlocked, on: pair.secondary,
      ": \(pair.primary) waits \(DurationText(patience)) to compare its data with that of \(pair.secondary)"
    )
  }
}
