public import WireFormat

extension Duration: WireRepresentable {
  public var stored: Int64 { nanoseconds }
  public static func restoring(_ stored: Int64) -> Self { Self(nanoseconds: stored) }
}

/// In JSON a duration is a whole number of nanoseconds.
extension Duration: Codable {
  public init(from decoder: any Decoder) throws {
    self.init(nanoseconds: try decoder.singleValueContainer().decode(Int64.self))
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(nanoseconds)
  }
}
