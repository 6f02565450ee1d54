/// A map of a few values, ordered by key. It searches linearly, which is faster than hashing a string, and unlike
/// `SortedMap` it changes a value in place through an optional chain.
public struct SmallMap<Key: Comparable & Sendable, Value: Sendable>: Sendable {
  public private(set) var keys: [Key] = []
  /// One for each key; nil only during a change.
  private var slots: [Value?] = []

  public var isEmpty: Bool { keys.isEmpty }
  public var values: [Value] { slots.compactMap { $0 } }

  public func has(_ key: Key) -> Bool { keys.contains(key) }

  public subscript(key: Key) -> Value? {
    get { keys.firstIndex(of: key).flatMap { slots[$0] } }
    @inline(__always) _modify {
      let place = keys.firstIndex(of: key) ?? insert(key)
      defer { if case .none = slots[place] { remove(at: place) } }
      yield &slots[place]
    }
  }

  private mutating func insert(_ key: Key) -> Int {
    let place = keys.firstIndex { $0 > key } ?? keys.count
    keys.insert(key, at: place)
    slots.insert(nil, at: place)
    return place
  }

  private mutating func remove(at place: Int) {
    keys.remove(at: place)
    slots.remove(at: place)
  }
}

extension SmallMap: Sequence {
  public func makeIterator() -> Zip2Sequence<[Key], [Value]>.Iterator { zip(keys, values).makeIterator() }
}
