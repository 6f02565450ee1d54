import Timing

/// How often a database has lately been moved because of the outside. A new leader starts without this memory.
struct OutsideMoves: Hashable, Sendable {
  private static let longestDelay = Duration.seconds(600)
  /// This long after the last move, the count starts anew.
  private static let forgottenAfter = Duration.seconds(1_800)

  private var count = 0
  private var last = Instant.origin
  private var epoch: UInt64 = 0

  /// A move that is proposed again from the same epoch counts once.
  mutating func record(from epoch: UInt64, at now: Instant) {
    if epoch != self.epoch { count = recent(at: now) + 1 }
    self.epoch = epoch
    last = now
  }

  /// The configured delay, doubled for each recent move.
  func delay(_ first: Duration, at now: Instant) -> Duration {
    RetryPolicy(first: first, limit: max(first, Self.longestDelay)).delay(afterFailures: recent(at: now) + 1)
  }

  private func recent(at now: Instant) -> Int { now - last < Self.forgottenAfter ? count : 0 }
}
