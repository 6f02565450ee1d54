extension SortedMap {
  /// Changes a value in place, which is inserted first if it is missing.
  @inlinable
  public subscript(key: Key, default missing: @autoclosure () -> Value) -> Value {
    get { self[key] ?? missing() }
    _modify {
      let place = place(of: key)
      if place == storedKeys.count || storedKeys[place] != key {
        storedKeys.insert(key, at: place)
        storedValues.insert(missing(), at: place)
      }
      yield &storedValues[place]
    }
  }

  @inlinable
  public func mapValues<Other>(_ transform: (Value) -> Other) -> SortedMap<Key, Other> {
    var result = SortedMap<Key, Other>()
    result.storedKeys = storedKeys
    result.storedValues = storedValues.map(transform)
    return result
  }
}

extension Array where Element: Comparable {
  /// Adds an element to a sorted set.
  mutating func insertSorted(_ element: Element) {
    if !contains(element) { self = (self + [element]).sorted() }
  }
}
