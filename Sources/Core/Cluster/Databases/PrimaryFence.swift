public import Timing

/// Decides whether a primary must reject clients because its secondary may have been promoted.
///
/// Synchronous replication already stops a replaced primary from acknowledging commits. This keeps it from serving
/// stale reads: it first holds its clients, and later rejects them. It runs in a process of its own, so it works while
/// the manager is dead or frozen. Either of two proofs keeps the primary open: its manager renews a lease from the
/// committed state, or the secondary still follows.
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
  /// A manager that is cut off renews the lease for up to 1.25 s more, and the guard takes a step every 0.1 s.
  private static let leaseLag = Duration.milliseconds(1_500)
  /// A server lists a standby that is cut off for up to 2.5 s more.
  private static let listLag = Duration.milliseconds(2_800)
  /// With a shorter tolerance, a guard cannot learn of a cut before the promotion.
  public static let shortestToleranceForHolds = Tolerance(.seconds(3))

  /// The tolerance of the last lease. A new fence has the shortest, which is always safe.
  private var tolerance = Tolerance.shortest
  private var renewedAt: Instant
  private var lastStep: Instant
  private var resumedAt: Instant?
  /// The end of the second proof.
  private var followedUntil: Instant
  /// When the server last listed its standby, other than just after a pause.
  private var followedAt: Instant

  public init(at now: Instant) {
    renewedAt = now
    lastStep = now
    followedAt = now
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
      if !wasPaused { followedAt = now }
    }
    return age >= tolerance.lease && now >= followedUntil
  }

  /// Whether the fence's tolerance leaves time for `holdsClients`.
  public var canHold: Bool { tolerance >= Self.shortestToleranceForHolds }

  /// Whether the secondary may be promoted before the next step, as of the last `rejectsClients`. Clients then get no
  /// answer, but keep their sessions, because the fault may still end within the tolerance.
  public var holdsClients: Bool {
    canHold && lastStep - renewedAt + Self.leaseLag >= tolerance.duration
      && lastStep - followedAt + Self.listLag >= tolerance.duration
  }
}
