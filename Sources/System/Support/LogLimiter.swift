/// Rate-limits log lines by kind and counts the rest. A flood on a port must not fill the disk or hide lines
/// of another kind.
package struct LogLimiter: Sendable {
  private struct Bucket {
    var tokens: Int
    var refilled: ContinuousClock.Instant
    var suppressed = 0
  }

  private let burst: Int
  private let refill: Duration
  private var buckets: [String: Bucket] = [:]

  /// Allows `burst` lines of a kind at once, and one more after each `refill`.
  package init(burst: Int = 5, refill: Duration = .seconds(5)) {
    self.burst = burst
    self.refill = refill
  }

  /// How many lines of this kind were held back since the last one, or nil if this one is held back too.
  package mutating func admit(_ kind: String, at now: ContinuousClock.Instant) -> Int? {
    var bucket = buckets[kind] ?? Bucket(tokens: burst, refilled: now)
    defer { buckets[kind] = bucket }
    let earned = Int((now - bucket.refilled) / refill)
    if earned > 0 {
      bucket.tokens = min(burst, bucket.tokens + earned)
      bucket.refilled = now
    }
    guard bucket.tokens > 0 else {
      bucket.suppressed += 1
      return nil
    }
    bucket.tokens -= 1
    defer { bucket.suppressed = 0 }
    return bucket.suppressed
  }
}
