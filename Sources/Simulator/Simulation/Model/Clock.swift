import Timing

/// A machine's monotonic clock: it may run faster or slower than simulated time, and jump ahead.
struct Clock: Hashable, Sendable {
  private var simulated = Instant.origin
  private var local: Instant
  /// The drift in parts per million; from -100,000 to 100,000.
  private(set) var drift: Int64 = 0
  /// The wall clock's error.
  var wallOffset = Duration.zero

  /// - Parameter offset: where the clock begins; each machine's has an origin of its own.
  init(offset: Duration) { local = .origin + offset }

  func local(at instant: Instant) -> Instant {
    let elapsed = instant - simulated
    return local + elapsed + Duration(nanoseconds: elapsed.nanoseconds / 1_000_000 * drift)
  }

  /// When the clock will show the given time, not before `now`.
  func simulatedTime(of local: Instant, at now: Instant) -> Instant {
    guard local != .never else { return .never }
    let wait = local - self.local(at: now)
    guard wait > .zero else { return now }
    // The time is rounded up by the drift's coarseness, so that the clock surely shows it then.
    return now + Duration(nanoseconds: wait.nanoseconds - wait.nanoseconds / 1_000_000 * drift + 1_000)
  }

  mutating func set(drift: Int, at now: Instant) {
    local = local(at: now)
    simulated = now
    self.drift = Int64(drift)
  }

  mutating func jump(_ ahead: Duration, at now: Instant) {
    local = local(at: now) + ahead
    simulated = now
  }
}
