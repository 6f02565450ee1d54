public import WireFormat

extension RequestID: WireRecord {
  public static let blank = Self(high: 0, low: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &high)
    coder.field(2, &low)
  }
}

extension TaskID: WireRepresentable {
  public var stored: UInt64 { rawValue }

  /// There is no task 0.
  public static func restoring(_ stored: UInt64) throws(WireError) -> Self {
    guard stored != 0 else { throw .malformed("a task's identity is missing") }
    return Self(stored)
  }
}
