import WireFormat

extension WireCoder {
  /// One record for each entry: the key in field 1, even if it is empty, and the value in field 2.
  mutating func field<Key: WireValue, Value: WireValue>(
    _ number: Int, entries map: inout SortedMap<Key, Value>
  ) {
    for entry in value(number, map.map { WirePair(Optional($0), $1) }) where isReading {
      guard let key = entry.first else { return refuse(.malformed("a map entry without its key")) }
      map[key] = entry.second
    }
  }

  /// Only the values, each of which holds its key.
  mutating func field<Key, Value: WireValue>(
    _ number: Int, _ map: inout SortedMap<Key, Value>, by key: (Value) -> Key
  ) {
    for value in value(number, map.values) where isReading { map[key(value)] = value }
  }
}
