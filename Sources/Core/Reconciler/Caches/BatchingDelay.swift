import Timing

/// The minimum time between two actions on a cache. A single purge is not delayed, and thousands a second
/// reach Varnish in batches, which is much cheaper for both sides.
///
/// The delay grows with each action while purges arrive fast, slowly enough that those of one edit are barely
/// affected.
struct BatchingDelay: Hashable, Sendable {
  private static let lengths = Duration.milliseconds(5) ... .milliseconds(25)
  private static let growth = Duration.milliseconds(1)
  /// Purges come fast when there is one in this time, on average.
  private static let fastInterval = Duration.milliseconds(4)

  private var since = Instant.origin
  private var length = Duration.zero

  /// Until this time a small batch waits for more purges.
  var until: Instant { since + length }

  /// An action with so many purges has begun.
  mutating func begin(after purges: Int, at now: Instant) {
    let desired = now - since <= Self.fastInterval * purges ? length + Self.growth : .zero
    length = min(max(desired, Self.lengths.lowerBound), Self.lengths.upperBound)
    since = now
  }
}
