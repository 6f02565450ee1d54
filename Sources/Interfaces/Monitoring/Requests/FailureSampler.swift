import LoadBalancer
import Support

/// Bounds the rate of records for each route and cause, so that a flood of one kind hides no other.
struct FailureSampler {
  struct Sample {
    let failure: RequestFailure
    let wallClockMilliseconds: Int64
    /// The number of earlier failures that it stands for.
    let omitted: Int
  }

  /// For a disk that stalls.
  private static let maximumWaiting = 2_000

  private var limiter = LogLimiter(burst: 100, refill: .seconds(10))
  private var admitted: [Sample] = []
  /// The latest failure of each kind that is over its limit.
  private var overflow: [String: Sample] = [:]

  mutating func add(
    _ failure: RequestFailure, wallClockMilliseconds time: Int64, at now: ContinuousClock.Instant
  ) {
    let kind = "\(failure.route) \(failure.cause)"
    if admitted.count < Self.maximumWaiting, limiter.admit(kind, at: now) != nil {
      admitted.append(Sample(failure: failure, wallClockMilliseconds: time, omitted: 0))
    } else {
      let omitted = overflow[kind].map { $0.omitted + 1 } ?? 0
      overflow[kind] = Sample(failure: failure, wallClockMilliseconds: time, omitted: omitted)
    }
  }

  /// The samples since the last call, the oldest first.
  mutating func take() -> [Sample] {
    defer {
      admitted = []
      overflow = [:]
    }
    return (admitted + overflow.values).sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }
  }
}
