/// A large value kept apart from the one that holds it: a copy of that one shares it until either changes.
@propertyWrapper
public struct Boxed<Value: Sendable>: Sendable {
  /// Changed only while a single box holds it.
  private final class Storage: @unchecked Sendable {
    var value: Value

    init(_ value: Value) { self.value = value }
  }

  private var storage: Storage

  public init(wrappedValue: Value) { storage = Storage(wrappedValue) }

  public var wrappedValue: Value {
    _read { yield storage.value }
    set { storage = Storage(newValue) }
    _modify {
      if !isKnownUniquelyReferenced(&storage) { storage = Storage(storage.value) }
      yield &storage.value
    }
  }
}
