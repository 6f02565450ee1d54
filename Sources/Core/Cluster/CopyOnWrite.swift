/// Keeps a large value on the heap, so that a copy costs one retain. Unlike `Indirect`, it changes the value in place
/// unless a copy shares it.
///
/// It is not a property wrapper, whose accessors other modules could not inline.
@usableFromInline
struct CopyOnWrite<Value: Hashable & Sendable>: Hashable, Sendable {
  /// The compiler would copy a class's variable for each comparison, if it could.
  @usableFromInline
  struct Cell: ~Copyable {
    @usableFromInline var value: Value

    @inlinable init(_ value: consuming Value) { self.value = value }

    @inlinable @inline(never)
    func equals(_ other: borrowing Self) -> Bool { value == other.value }
  }

  /// It changes only while one `CopyOnWrite` refers to it, and the compiler checks the accesses to that.
  @usableFromInline
  final class Storage: @unchecked Sendable {
    @usableFromInline @exclusivity(unchecked) var cell: Cell

    @inlinable init(_ value: consuming Value) { cell = Cell(value) }
  }

  @usableFromInline var storage: Storage

  @inlinable init(_ value: consuming Value) { storage = Storage(value) }

  @inlinable var value: Value {
    _read { yield storage.cell.value }
    _modify {
      if !isKnownUniquelyReferenced(&storage) { separate() }
      yield &storage.cell.value
    }
  }

  @inlinable @inline(never)
  mutating func separate() { storage = Storage(storage.cell.value) }

  /// Copies of one value are equal at once.
  @inlinable static func == (left: Self, right: Self) -> Bool {
    left.storage === right.storage || left.storage.cell.equals(right.storage.cell)
  }

  @inlinable func hash(into hasher: inout Hasher) { value.hash(into: &hasher) }
}

extension CopyOnWrite: CustomReflectable {
  @usableFromInline var customMirror: Mirror { Mirror(reflecting: value) }
}
