import Cluster
import Timing

/// Tells whether a node has lately been out of touch for so long that a lease can lapse. The messages that
/// were sent meanwhile arrive first, and may confirm a state that is long past. An election is too short for
/// that, so the node may take an ingress right after one.
struct LeaseLapse: Sendable {
  private static let shortest = Duration(
    nanoseconds: Tolerance.shortest.lease.nanoseconds - PrimaryFence.renewalInterval.nanoseconds)
  private static let catchUpTime = Duration.milliseconds(2_500)

  private var confirmedAt: Instant?
  private var endedAt = Instant.origin

  mutating func confirm(at now: Instant) {
    if isOngoing(at: now) { endedAt = now }
    confirmedAt = now
  }

  func isRecent(at now: Instant) -> Bool { isOngoing(at: now) || now - endedAt < Self.catchUpTime }

  private func isOngoing(at now: Instant) -> Bool { confirmedAt.map { now - $0 >= Self.shortest } ?? true }
}
