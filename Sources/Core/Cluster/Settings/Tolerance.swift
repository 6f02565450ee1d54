public import Timing
public import WireFormat

/// How long a node may be silent before the cluster gives up its primary, its tasks and its connections.
///
/// Every time that leads to a destructive step derives from it. The times that only steer new requests do not.
public struct Tolerance: Hashable, Comparable, Sendable {
  /// The shortest tolerance is also the tolerance of clusters that were created before it became a setting.
  public static let shortest = Tolerance(.milliseconds(600))
  /// Cloud providers freeze a machine for up to 5 s while they migrate it.
  public static let standard = Tolerance(.seconds(5))
  /// TCP's backoff can double a silence, and Postgres ends the session of a client that is silent for 25 s.
  public static let longest = Tolerance(.seconds(10))

  public var duration: Duration

  public init(_ duration: Duration) { self.duration = duration }

  /// Reads the tolerance from a guard's lease. An earlier release sends 0.
  public init(leasedMilliseconds: Int) {
    self = min(max(Self(.milliseconds(leasedMilliseconds)), .shortest), .longest)
  }

  public static func < (left: Self, right: Self) -> Bool { left.duration < right.duration }

  /// Lengthens a time that suits the shortest tolerance, so that it keeps its distance from the failover.
  public func extending(_ time: Duration) -> Duration {
    Duration(nanoseconds: time.nanoseconds + duration.nanoseconds - Self.shortest.duration.nanoseconds)
  }

  /// A node is lost after this silence. Nodes report only twice a second, so it has a minimum.
  public var nodeLostAfter: Duration { max(duration, .seconds(2)) }

  /// How long a guard trusts the last renewal by its manager. It outlasts a tolerated fault and the election after it.
  public var lease: Duration { extending(.milliseconds(1_500)) }

  /// The kernel removes an ingress address that nobody has extended for so long. It counts whole seconds.
  public var addressLifetime: Duration { .seconds(extending(.seconds(2)).milliseconds / 1_000) }

  /// A replaced primary serves no read later than this after its cut.
  public var fencedWithin: Duration { duration + .milliseconds(2_500) }
}

extension Tolerance: CustomStringConvertible {
  /// The tolerance as text, such as `5s` or `600ms`.
  public var description: String {
    duration.milliseconds % 1_000 == 0 ? "\(duration.milliseconds / 1_000)s" : "\(duration.milliseconds)ms"
  }
}

extension Tolerance: WireRecord {
  public static let blank = Tolerance(.zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &duration)
  }
}
