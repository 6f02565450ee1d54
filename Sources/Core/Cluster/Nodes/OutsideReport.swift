public import Raft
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

extension OutsideReport: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, isReachable)
    writer.field(2, detectionTime)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(isReachable: false, detectionTime: .zero)
    while let field = try reader.next() {
      switch field {
      case 1: isReachable = try reader.bool()
      case 2: detectionTime = try reader.duration()
      default: try reader.skip()
      }
    }
  }
}
