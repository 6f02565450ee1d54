/// Keeps a large property on the heap, as `indirect` does for an enum's case.
///
/// Swift copies a struct whenever it is taken from an array or an optional, and retains each of its strings and arrays.
/// This property costs one retain.
@propertyWrapper
public struct Indirect<Value: Sendable>: Sendable {
  /// One element. An array is copied on write, and equals its own copy in constant time.
  @usableFromInline var storage: [Value]

  @inlinable public init(wrappedValue: Value) { storage = [wrappedValue] }

  @inlinable public var wrappedValue: Value {
    _read { yield storage[0] }
    _modify { yield &storage[0] }
  }
}

extension Indirect: Equatable where Value: Equatable {
  @inlinable public static func == (left: Self, right: Self) -> Bool { left.storage == right.storage }
}

extension Indirect: Hashable where Value: Hashable {}

extension Indirect: Encodable where Value: Encodable {
  public func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

extension Indirect: Decodable where Value: Decodable {
  public init(from decoder: any Decoder) throws { self.init(wrappedValue: try Value(from: decoder)) }
}

extension Indirect: CustomReflectable {
  public var customMirror: Mirror { Mirror(reflecting: wrappedValue) }
}
