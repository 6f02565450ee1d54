/// A length of time in whole nanoseconds. The standard library's type of this name counts attoseconds in
/// 128 bits; the core needs neither.
public struct Duration: Hashable, Comparable, Sendable {
  public var nanoseconds: Int64

  public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

  public static var zero: Duration { Duration(nanoseconds: 0) }
  public static func microseconds(_ count: Int) -> Duration { Duration(nanoseconds: Int64(count) * 1_000) }
  public static func milliseconds(_ count: Int) -> Duration {
    Duration(nanoseconds: Int64(count) * 1_000_000)
  }
  public static func seconds(_ count: Int) -> Duration { Duration(nanoseconds: Int64(count) * 1_000_000_000) }

  public var milliseconds: Int { Int(nanoseconds / 1_000_000) }

  public static func < (left: Duration, right: Duration) -> Bool { left.nanoseconds < right.nanoseconds }
  public static func + (left: Duration, right: Duration) -> Duration {
    Duration(nanoseconds: left.nanoseconds + right.nanoseconds)
  }
  public static func * (left: Duration, right: Int) -> Duration {
    Duration(nanoseconds: left.nanoseconds * Int64(right))
  }
}
