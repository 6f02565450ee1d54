public import Raft

/// Decides whether a primary must reject clients because its secondary may have been promoted.
///
/// Synchronous replication already stops a replaced primary from acknowledging commits. This bounds how long it serves
/// stale reads. It runs in a process of its own, so it works while the manager is dead or frozen. Either of two proofs
/// keeps the primary open: its manager renews a lease from the committed state, or the secondary still follows.
public struct PrimaryFence: Hashable, Sendable {
  /// How often a manager that is in touch with the leader renews the lease.
  public static let renewalInterval = Duration.milliseconds(250)
  /// Longer than a leader election.
  public static let leaseDuration = Duration.milliseconds(1_500)
  /// Time for a standby to reconnect.
  public static let reconnectTolerance = Duration.milliseconds(500)

  private var renewedAt: Instant
  private var followedAt: Instant

  public init(at now: Instant) {
    renewedAt = now
    followedAt = now
  }

  public mutating func renew(at now: Instant) { renewedAt = now }

  /// - Parameter isExposed: whether commits are set to wait for a standby that is not connected. It is called
  ///   only once half of the lease has passed.
  public mutating func rejectsClients(at now: Instant, isExposed: () -> Bool) -> Bool {
    let age = now - renewedAt
    if age * 2 < Self.leaseDuration || !isExposed() { followedAt = now }
    return age >= Self.leaseDuration && now - followedAt >= Self.reconnectTolerance
  }
}
