/// An enumeration whose values cross versions as strings. A value from a newer program decodes as `unrecognized`, and
/// encodes again unchanged.
///
/// It is not `RawRepresentable`, whose `==` compares raw values and would recurse through `rawValue`.
public protocol OpenEnum: Hashable, Codable, Sendable, CustomStringConvertible {
  /// Every case but `unrecognized`, with its released name. `JSONKeyTests` checks that none is missing.
  static var names: KeyValuePairs<Self, String> { get }
  static func unrecognized(_ rawValue: String) -> Self
}

extension OpenEnum {
  public init(rawValue: String) {
    self = Self.names.first { $0.value == rawValue }?.key ?? .unrecognized(rawValue)
  }

  public var rawValue: String {
    if let known = Self.names.first(where: { $0.key == self }) { return known.value }
    // A protocol can require a case, but cannot match it.
    guard let payload = Mirror(reflecting: self).children.first?.value as? String else {
      preconditionFailure("a case of \(Self.self) is missing from its names")
    }
    return payload
  }

  public var description: String { rawValue }

  public init(from decoder: any Decoder) throws {
    self.init(rawValue: try decoder.singleValueContainer().decode(String.self))
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(rawValue)
  }
}
