// Timing: the core's instants, durations and backoff. It reads no clock.

/// A point in time on a monotonic clock, in nanoseconds since an origin of the caller's choice. It never
/// says what the wall clock shows.
public struct Instant: Hashable, Comparable, Sendable {
  public var nanoseconds: Int64

  public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

  public static var origin: Instant { Instant(nanoseconds: 0) }
  /// An instant later than every other: the deadline of something that is not due.
  public static var never: Instant { Instant(nanoseconds: .max) }

  public static func < (left: Instant, right: Instant) -> Bool { left.nanoseconds < right.nanoseconds }

  /// The sum saturates at `never`.
  public static func + (left: Instant, right: Duration) -> Instant {
    let (sum, overflow) = left.nanoseconds.addingReportingOverflow(right.nanoseconds)
    return overflow ? .never : Instant(nanoseconds: sum)
  }

  public static func - (left: Instant, right: Instant) -> Duration {
    Duration(nanoseconds: left.nanoseconds &- right.nanoseconds)
  }
}
