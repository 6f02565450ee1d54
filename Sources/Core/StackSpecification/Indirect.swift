/// Keeps a large property that seldom changes on the heap, as `indirect` does for an enum's case.
///
/// Swift copies a struct whenever it is taken from an array or an optional, and retains each of its strings and arrays.
/// This property costs one retain. Reading it copies nothing; each change copies it and allocates.
@propertyWrapper
public struct Indirect<Value: Sendable>: Sendable {
  @usableFromInline
  final class Storage: Sendable {
    /// The compiler borrows a constant, but would copy a variable for each method call.
    @usableFromInline let value: Value

    @inlinable init(_ value: consuming Value) { self.value = value }
  }

  @usableFromInline var storage: Storage

  @inlinable public init(wrappedValue: consuming Value) { storage = Storage(wrappedValue) }

  @inlinable public var wrappedValue: Value {
    _read { yield storage.value }
    set { storage = Storage(newValue) }
  }
}

extension Indirect: Equatable where Value: Equatable {
  /// Copies of one value are equal at once.
  @inlinable public static func == (left: Self, right: Self) -> Bool {
    left.storage === right.storage || left.storage.value == right.storage.value
  }
}

extension Indirect: Hashable where Value: Hashable {
  @inlinable public func hash(into hasher: inout Hasher) { storage.value.hash(into: &hasher) }
}

extension Indirect: CustomReflectable {
  public var customMirror: Mirror { Mirror(reflecting: storage.value) }
}
