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

  /// The entries that an earlier map lacks, or has with another value. It walks both maps once.
  @inlinable
  public func changes(since earlier: Self) -> [(key: Key, value: Value, former: Value?)] {
    var changes: [(key: Key, value: Value, former: Value?)] = []
    var other = 0
    for (index, key) in storedKeys.enumerated() {
      while other < earlier.count, earlier.storedKeys[other] < key { other += 1 }
      guard other < earlier.count, earlier.storedKeys[other] == key else {
        changes.append((key, storedValues[index], nil))
        continue
      }
      if earlier.storedValues[other] != storedValues[index] {
        changes.append((key, storedValues[index], earlier.storedValues[other]))
      }
      other += 1
    }
    return changes
  }
}

extension Array where Element: Comparable {
  /// Adds an element to a sorted set.
  mutating func insertSorted(_ element: Element) {
    if !contains(element) { self = (self + [element]).sorted() }
  }
}
