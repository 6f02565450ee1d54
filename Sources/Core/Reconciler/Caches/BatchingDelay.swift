import Raft

/// The least time from one action on a cache to the next. A purge that comes alone is not kept waiting, and thousands a
/// second are brought to Varnish many at a time, which costs both sides a fraction.
///
/// It grows with each action for as long as purges come fast: slowly, so that those of one edit hardly notice.
struct BatchingDelay: Hashable, Sendable {
  private static let lengths = Duration.milliseconds(5) ... .milliseconds(25)
  private static let growth = Duration.milliseconds(1)
  /// Purges come fast when there is one in this time, on average.
  private static let fastInterval = Duration.milliseconds(4)

  private var since = Instant.origin
  private var length = Duration.zero

  /// Before this time a few purges wait for more to come.
  var until: Instant { since + length }

  /// An action with so many purges has begun.
  mutating func begin(after purges: Int, at now: Instant) {
    let desired = now - since <= Self.fastInterval * purges ? length + Self.growth : .zero
    length = min(max(desired, Self.lengths.lowerBound), Self.lengths.upperBound)
    since = now
  }
}
