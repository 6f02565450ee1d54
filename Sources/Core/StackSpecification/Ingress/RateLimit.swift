public import Timing
public import WireFormat

/// At most `count` attempts in any `period`.
public struct RateLimit: Hashable, Codable, Sendable {
  public static let counts = 2...100_000
  /// The most attempts whose times the state keeps.
  private static let largestWindow = 100

  public var count: Int
  public var period: Duration

  public init(count: Int, period: Duration) {
    self.count = count
    self.period = period
  }

  public var isValid: Bool {
    Self.counts.contains(count) && period >= .seconds(1) && period <= .seconds(86_400)
  }

  /// The limit that is enforced: this one, or an equal share of it for a shorter period.
  public var window: RateLimit {
    let shares = (count + Self.largestWindow - 1) / Self.largestWindow
    return RateLimit(
      count: count / shares, period: .milliseconds((period.milliseconds + shares - 1) / shares))
  }

  /// The attempts that are kept for failovers.
  public var reserve: Int { max(1, count / 5) }

  /// The interval at which attempts can go on for ever without using the reserve.
  public var spacing: Duration { .milliseconds(period.milliseconds / (count - reserve)) }
}

extension RateLimit: WireRecord {
  public static let blank = Self(count: 0, period: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &count)
    coder.field(2, &period)
  }
}
