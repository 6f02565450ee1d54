package import Cluster
import Glibc

/// Distinguishes pages whose fetch began before a ban from later ones. `tercet.vcl` marks each page with the
/// start of its fetch, in seconds since 1970 by the system clock, which this process shares.
///
/// That clock may be set back. So a mark uses the greatest offset that the clock has had within the longest
/// fetch time. An earlier fetch is never taken for a later one, and a later one is taken for an earlier one
/// for at most that time.
package struct FetchClock {
  private let patience: Swift.Duration
  private let start: ContinuousClock.Instant
  /// Recent offsets of the system clock from the monotonic clock, as a sliding-window maximum: the greatest
  /// first, then the greatest of those after it, and so on.
  private var leads: [(lead: Swift.Duration, seen: ContinuousClock.Instant)] = []

  /// - Parameter patience: The longest that a fetch may take.
  package init(patience: Swift.Duration, startingAt start: ContinuousClock.Instant = .now) {
    self.patience = patience
    self.start = start
  }

  /// Samples the system clock. Call it about once a second.
  package mutating func sample(
    at now: ContinuousClock.Instant = .now, _ time: Swift.Duration = Self.systemTime
  ) {
    let lead = time - (now - start)
    let patience = patience
    leads.removeAll { $0.lead <= lead || now - $0.seen > patience }
    leads.append((lead, now))
  }

  /// A mark such that pages with it or a later one were requested after now. Nil until the clock has been
  /// sampled for the longest fetch time.
  package mutating func markOfNext(
    at now: ContinuousClock.Instant = .now, _ time: Swift.Duration = Self.systemTime
  ) -> Int? {
    sample(at: now, time)
    guard now - start >= patience, let greatest = leads.first else { return nil }
    return Int((greatest.lead + (now - start)).components.seconds) + 1
  }

  package static var systemTime: Swift.Duration {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
  }
}

extension BanExpression {
  /// Restricts the ban to pages with a mark below this one. It takes a second ban for unmarked pages from an
  /// older `tercet.vcl`, because `!~` never matches a missing header and `!=` does.
  package func sparing(from mark: Int) -> [BanExpression] {
    [("x-tercet-began", "!~", Self.numbers(from: mark)), ("x-tercet-timed", "!=", "yes")].map {
      header, comparison, argument in
      let older = Condition(field: "obj.http.\(header)", comparison: comparison, argument: argument)
      return BanExpression(conditions: conditions + [older])
    }
  }

  /// A pattern for all numbers from the positive `least` on: the number itself, longer ones, and those with
  /// the same prefix and then a greater digit.
  private static func numbers(from least: Int) -> String {
    let digits = Array("\(least)")
    var patterns = ["\(least)", "\\d{\(digits.count + 1),}"]
    for (place, digit) in digits.enumerated() where digit != "9" {
      let further = digits.count - place - 1
      let next = digit.wholeNumberValue! + 1
      patterns.append(String(digits[..<place]) + "[\(next)-9]" + (further > 0 ? "\\d{\(further)}" : ""))
    }
    return "^(?:\(patterns.joined(separator: "|")))$"
  }
}
