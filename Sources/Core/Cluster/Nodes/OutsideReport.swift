public import Timing
public import WireFormat

/// The last result of a node's probe of the outside, which stands for whether visitors can reach its zone.
public struct OutsideReport: Hashable, Sendable {
  public var isReachable: Bool
  /// The longest time from a loss of the outside until the probe says so.
  public var detectionTime: Duration

  public init(isReachable: Bool, detectionTime: Duration) {
    self.isReachable = isReachable
    self.detectionTime = detectionTime
  }
}

extension OutsideReport: WireRecord {
  public static let blank = Self(isReachable: false, detectionTime: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &isReachable)
    coder.field(2, &detectionTime)
    coder.skipUnknownFields()
  }
}
