/// Writes a JSON object of strings and whole numbers, for the lines of a log. It yields the bytes of `JSON.text` in a
/// fraction of the time, if the caller adds the keys in their sorted order.
struct FlatJSONWriter {
  private static let hexDigits = Array("0123456789abcdef".utf8)

  private var bytes: [UInt8]

  /// - Parameter textBytes: the length of the longest value.
  init(textBytes: Int) {
    bytes = []
    bytes.reserveCapacity(textBytes + 256)
  }

  mutating func add(_ key: StaticString, _ number: some BinaryInteger) {
    begin(key)
    var digits = number.description
    digits.withUTF8 { bytes.append(contentsOf: $0) }
  }

  mutating func add(_ key: StaticString, _ text: String) {
    begin(key)
    bytes.append(UInt8(ascii: "\""))
    var text = text
    text.withUTF8 { appendEscaped($0) }
    bytes.append(UInt8(ascii: "\""))
  }

  /// The object, which needs at least one key.
  consuming func finish() -> [UInt8] {
    bytes.append(UInt8(ascii: "}"))
    return bytes
  }

  private mutating func begin(_ key: StaticString) {
    bytes.append(bytes.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
    bytes.append(UInt8(ascii: "\""))
    key.withUTF8Buffer { bytes.append(contentsOf: $0) }
    bytes.append(UInt8(ascii: "\""))
    bytes.append(UInt8(ascii: ":"))
  }

  private mutating func appendEscaped(_ text: UnsafeBufferPointer<UInt8>) {
    var copied = 0
    for place in 0..<text.count {
      let byte = text[place]
      guard byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") else { continue }
      bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[copied..<place]))
      appendEscape(of: byte)
      copied = place + 1
    }
    bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[copied...]))
  }

  private mutating func appendEscape(of byte: UInt8) {
    bytes.append(UInt8(ascii: "\\"))
    switch byte {
    case 0x08: bytes.append(UInt8(ascii: "b"))
    case 0x09: bytes.append(UInt8(ascii: "t"))
    case 0x0a: bytes.append(UInt8(ascii: "n"))
    case 0x0c: bytes.append(UInt8(ascii: "f"))
    case 0x0d: bytes.append(UInt8(ascii: "r"))
    case 0..<0x20:
      bytes.append(contentsOf: "u00".utf8)
      bytes.append(Self.hexDigits[Int(byte >> 4)])
      bytes.append(Self.hexDigits[Int(byte & 0xf)])
    default: bytes.append(byte)
    }
  }
}
