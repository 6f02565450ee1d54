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
  public mutating func reserveCapacity(_ count: Int) {
    storedKeys.reserveCapacity(count)
    storedValues.reserveCapacity(count)
  }

  @inlinable
  public func mapValues<Other>(_ transform: (Value) -> Other) -> SortedMap<Key, Other> {
    var result = SortedMap<Key, Other>()
    (result.storedKeys, result.storedValues) = (storedKeys, storedValues.map(transform))
    return result
  }

  /// The entries of both maps. Unlike single insertions, it moves each entry once.
  func merging(_ other: Self, uniquingKeysWith combine: (Value, Value) -> Value) -> Self {
    var result = Self()
    result.reserveCapacity(count + other.count)
    var next = 0
    for (key, value) in other {
      let end = place(of: key)
      let isShared = end < count && storedKeys[end] == key
      result.storedKeys += storedKeys[next..<end]
      result.storedValues += storedValues[next..<end]
      result.storedKeys.append(key)
      result.storedValues.append(isShared ? combine(storedValues[end], value) : value)
      next = isShared ? end + 1 : end
    }
    result.storedKeys += storedKeys[next...]
    result.storedValues += storedValues[next...]
    return result
  }
}
