public import Timing

/// Decides whether a primary must reject clients because its secondary may have been promoted.
///
/// Synchronous replication already stops a replaced primary from acknowledging commits. This bounds how long it serves
/// stale reads. It runs in a process of its own, so it works while the manager is dead or frozen. Either of two proofs
/// keeps the primary open: its manager renews a lease from the committed state, or the secondary still follows.
public struct PrimaryFence: Hashable, Sendable {
  /// How often a manager that is in touch with the leader renews the lease.
  public static let renewalInterval = Duration.milliseconds(250)
  /// A younger lease needs no second proof.
  public static let renewalCounts = Duration.milliseconds(750)
  /// Time for a standby to reconnect.
  private static let reconnectTime = Duration.milliseconds(500)
  /// A longer gap between two steps means that the machine was paused.
  private static let longestStep = Duration.seconds(1)
  /// For so long after a pause, the server may still list a standby that has been promoted.
  private static let staleListLasts = Duration.milliseconds(2_500)

  /// That of the last lease. A new fence has the shortest, which is always safe.
  private var tolerance = Tolerance.shortest
  private var renewedAt: Instant
  private var lastStep: Instant
  private var resumedAt: Instant?
  /// The end of the second proof.
  private var followedUntil: Instant

  public init(at now: Instant) {
    renewedAt = now
    lastStep = now
    followedUntil = now + Self.reconnectTime
  }

  public mutating func renew(at now: Instant, tolerance: Tolerance) {
    self = Self(at: now)
    self.tolerance = tolerance
  }

  /// - Parameter isExposed: whether commits are set to wait for a standby that is not connected. It is called
  ///   only once the lease is `renewalCounts` old.
  public mutating func rejectsClients(at now: Instant, isExposed: () -> Bool) -> Bool {
    if now - lastStep > Self.longestStep { resumedAt = now }
    lastStep = now
    let age = now - renewedAt
    if age < Self.renewalCounts || !isExposed() {
      let wasPaused = resumedAt.map { now - $0 < Self.staleListLasts } ?? false
      let proofLasts = wasPaused ? Self.reconnectTime : tolerance.extending(Self.reconnectTime)
      followedUntil = max(followedUntil, now + proofLasts)
    }
    return age >= tolerance.lease && now >= followedUntil
  }
}
