/// Decodes a null or missing JSON field as the empty value. Other programs drop fields between versions, and Go
/// writes an empty map or list as null.
@propertyWrapper
package struct DefaultEmpty<Value: HasEmptyValue> {
  package var wrappedValue: Value

  package init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}

/// A type whose `init()` gives zero, false or an empty collection.
package protocol HasEmptyValue {
  init()
}

extension Array: HasEmptyValue {}
extension Bool: HasEmptyValue {}
extension Dictionary: HasEmptyValue {}
extension Int64: HasEmptyValue {}
extension String: HasEmptyValue {}

extension DefaultEmpty: Decodable where Value: Decodable {
  package init(from decoder: any Decoder) throws {
    wrappedValue = try decoder.singleValueContainer().decode(Value.self)
  }
}

extension DefaultEmpty: Encodable where Value: Encodable {
  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(wrappedValue)
  }
}

extension DefaultEmpty: Equatable where Value: Equatable {}
extension DefaultEmpty: Hashable where Value: Hashable {}
extension DefaultEmpty: Sendable where Value: Sendable {}

extension KeyedDecodingContainer {
  /// The synthesized `init(from:)` calls this overload wherever `Support` is imported.
  package func decode<Value: Decodable>(_ type: DefaultEmpty<Value>.Type, forKey key: Key) throws
    -> DefaultEmpty<Value>
  {
    DefaultEmpty(wrappedValue: try decodeIfPresent(Value.self, forKey: key) ?? Value())
  }
}
