/// Reads an object in exactly the form of `FlatJSONWriter`, key by key. A method returns nil, and consumes nothing,
/// unless the next key is the given one and its value has that form. Any other JSON is left to `JSON.decode`.
struct FlatJSONReader {
  private let bytes: [UInt8]
  /// The index of the brace or the comma before the next key.
  private var place = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  var isAtEnd: Bool { place == bytes.count - 1 && bytes[place] == UInt8(ascii: "}") }

  /// A number that is not negative.
  mutating func number<Number: FixedWidthInteger>(_ key: StaticString, as type: Number.Type) -> Number? {
    guard let start = startOfValue(key) else { return nil }
    var end = start
    var value: UInt64 = 0
    // Nineteen digits cannot overflow.
    while end < bytes.count, end - start < 19, bytes[end] &- UInt8(ascii: "0") <= 9 {
      value = value * 10 + UInt64(bytes[end] - UInt8(ascii: "0"))
      end += 1
    }
    guard end > start, let number = Number(exactly: value) else { return nil }
    place = end
    return number
  }

  mutating func string(_ key: StaticString) -> String? {
    guard let quote = startOfValue(key), bytes[quote] == UInt8(ascii: "\"") else { return nil }
    var unescaped: [UInt8] = []
    var start = quote + 1
    while let end = quoteOrBackslash(from: start) {
      if bytes[end] == UInt8(ascii: "\"") {
        place = end + 1
        if unescaped.isEmpty { return String(decoding: bytes[start..<end], as: UTF8.self) }
        unescaped += bytes[start..<end]
        return String(decoding: unescaped, as: UTF8.self)
      }
      guard let escape = escape(at: end) else { return nil }
      if unescaped.isEmpty { unescaped.reserveCapacity(bytes.count) }
      unescaped += bytes[start..<end]
      unescaped.append(escape.byte)
      start = end + escape.length
    }
    return nil
  }

  /// The index after `,"key":`, if a byte follows.
  private func startOfValue(_ key: StaticString) -> Int? {
    let end = place + 2 + key.utf8CodeUnitCount
    guard end + 2 < bytes.count, bytes[place] == (place == 0 ? UInt8(ascii: "{") : UInt8(ascii: ",")),
      bytes[place + 1] == UInt8(ascii: "\""), bytes[end] == UInt8(ascii: "\""),
      bytes[end + 1] == UInt8(ascii: ":")
    else { return nil }
    for offset in 0..<key.utf8CodeUnitCount where bytes[place + 2 + offset] != key.utf8Start[offset] {
      return nil
    }
    return end + 2
  }

  private func quoteOrBackslash(from start: Int) -> Int? {
    for index in start..<bytes.count
    where bytes[index] == UInt8(ascii: "\"") || bytes[index] == UInt8(ascii: "\\") { return index }
    return nil
  }

  /// The escape that begins at a backslash; nil unless it stands for an ASCII character.
  private func escape(at backslash: Int) -> (byte: UInt8, length: Int)? {
    guard backslash + 1 < bytes.count else { return nil }
    switch bytes[backslash + 1] {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"): return (bytes[backslash + 1], 2)
    case UInt8(ascii: "b"): return (0x08, 2)
    case UInt8(ascii: "t"): return (0x09, 2)
    case UInt8(ascii: "n"): return (0x0a, 2)
    case UInt8(ascii: "f"): return (0x0c, 2)
    case UInt8(ascii: "r"): return (0x0d, 2)
    case UInt8(ascii: "u") where backslash + 6 <= bytes.count:
      let digits = String(decoding: bytes[(backslash + 2)..<(backslash + 6)], as: UTF8.self)
      guard let byte = UInt8(digits, radix: 16), byte < 0x80 else { return nil }
      return (byte, 6)
    default: return nil
    }
  }
}
