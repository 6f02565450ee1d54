/// A map ordered by key. Equal maps iterate in the same order on every machine and in every run, which
/// `Dictionary` does not guarantee. Lookup is O(log n) and insertion O(n); it is meant for hundreds of keys.
///
/// Everything is inlinable: every read of the state goes through here, and would cost ten times as much
/// without specialisation at the call site.
public struct SortedMap<Key: Comparable & Hashable & Sendable, Value: Hashable & Sendable>: Hashable, Sendable
{
  @inlinable public var keys: [Key] { storedKeys }
  @inlinable public var values: [Value] { storedValues }
  @usableFromInline var storedKeys: [Key] = []
  @usableFromInline var storedValues: [Value] = []

  @inlinable public init() {}

  @inlinable public var count: Int { storedKeys.count }
  @inlinable public var isEmpty: Bool { storedKeys.isEmpty }

  @inlinable
  public subscript(key: Key) -> Value? {
    get {
      guard let index = index(of: key) else { return nil }
      return storedValues[index]
    }
    set {
      guard let value = newValue else { return remove(key) }
      let place = place(of: key)
      if place < storedKeys.count, storedKeys[place] == key {
        storedValues[place] = value
      } else {
        storedKeys.insert(key, at: place)
        storedValues.insert(value, at: place)
      }
    }
  }

  /// Whether there is a value under the key.
  @inlinable
  public func has(_ key: Key) -> Bool { index(of: key) != nil }

  /// The keys of the matching entries. Iterating would copy every value, which this does not.
  @inlinable
  public func keys(where matches: (Key, Value) -> Bool) -> [Key] {
    storedKeys.indices.compactMap { matches(storedKeys[$0], storedValues[$0]) ? storedKeys[$0] : nil }
  }

  /// Changes a value in place, if there is one.
  @inlinable
  public mutating func update(_ key: Key, _ body: (inout Value) -> Void) {
    if let index = index(of: key) { body(&storedValues[index]) }
  }

  /// Changes every value in place.
  @inlinable
  public mutating func updateAll(_ body: (inout Value) -> Void) {
    for index in storedValues.indices { body(&storedValues[index]) }
  }

  @inlinable
  public mutating func removeAll(where shouldRemove: (Key, Value) -> Bool) {
    var kept = 0
    for index in storedKeys.indices where !shouldRemove(storedKeys[index], storedValues[index]) {
      if kept < index {
        storedKeys.swapAt(kept, index)
        storedValues.swapAt(kept, index)
      }
      kept += 1
    }
    guard kept < storedKeys.count else { return }
    storedKeys.removeSubrange(kept...)
    storedValues.removeSubrange(kept...)
  }

  @inlinable
  mutating func remove(_ key: Key) {
    guard let index = index(of: key) else { return }
    storedKeys.remove(at: index)
    storedValues.remove(at: index)
  }

  @inlinable
  func index(of key: Key) -> Int? {
    let place = place(of: key)
    return place < storedKeys.count && storedKeys[place] == key ? place : nil
  }

  /// Where the key is, or would be.
  @inlinable
  func place(of key: Key) -> Int {
    var low = 0
    var high = storedKeys.count
    while low < high {
      let middle = (low + high) / 2
      if storedKeys[middle] < key { low = middle + 1 } else { high = middle }
    }
    return low
  }
}

extension SortedMap: Sequence {
  @inlinable
  public func makeIterator() -> Zip2Sequence<[Key], [Value]>.Iterator {
    zip(storedKeys, storedValues).makeIterator()
  }
}
