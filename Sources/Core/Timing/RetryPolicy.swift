/// Exponential backoff: each failure multiplies the delay, from `first` up to `limit`.
///
/// The caller counts the failures or keeps the last delay, and adds jitter if it needs any.
package struct RetryPolicy<Delay: RetryDelay>: Sendable {
  package let first: Delay
  package let limit: Delay
  private let factor: Int

  package init(first: Delay, limit: Delay, factor: Int = 2) {
    precondition(factor > 1, "a delay grows with each failure")
    self.first = first
    self.limit = limit
    self.factor = factor
  }

  /// The delay is zero without a failure, `first` after one, and never more than `limit`.
  package func delay(afterFailures failures: Int) -> Delay {
    guard failures > 0 else { return .zero }
    var delay = min(first, limit)
    for _ in 1..<failures {
      let next = self.delay(following: delay)
      guard next > delay else { break }
      delay = next
    }
    return delay
  }

  /// The delay after one more failure.
  package func delay(following previous: Delay) -> Delay {
    previous > limit.divided(by: factor) ? limit : previous * factor
  }
}

/// A length of time, or a number of ticks or milliseconds.
package protocol RetryDelay: Comparable, Sendable {
  static var zero: Self { get }
  static func * (delay: Self, factor: Int) -> Self
  func divided(by divisor: Int) -> Self
}

extension Duration: RetryDelay {
  package func divided(by divisor: Int) -> Duration { Duration(nanoseconds: nanoseconds / Int64(divisor)) }
}

extension Swift.Duration: RetryDelay {
  package func divided(by divisor: Int) -> Swift.Duration { self / divisor }
}

extension Int: RetryDelay {
  package func divided(by divisor: Int) -> Int { self / divisor }
}
