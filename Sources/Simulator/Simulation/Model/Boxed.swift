/// A copy-on-write box for a large value, so that copying its owner is cheap.
@propertyWrapper
public struct Boxed<Value: Sendable>: Sendable {
  /// Changed only while a single box holds it, so the box's own exclusivity covers it.
  private final class Storage: @unchecked Sendable {
    @exclusivity(unchecked) var value: Value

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
