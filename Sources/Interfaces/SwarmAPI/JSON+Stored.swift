internal import NIOCore

extension JSON {
  /// Gives the same value as `init(parsing:)`, and is faster for a text that `bytes` wrote. A `Decoder` finds each
  /// value's type by trial and error, and a list reads two stored documents for each service.
  init?(stored text: String) {
    guard let value = CompactReader.read(text) ?? JSON(parsing: ByteBuffer(string: text)) else { return nil }
    self = value
  }
}

/// Reads JSON without white space. It leaves escapes and fractions to `JSON(parsing:)`, and returns nil for any other
/// form, valid or not.
struct CompactReader {
  private static let maximumDepth = 32

  private var rest: ArraySlice<UInt8>

  static func read(_ text: String) -> JSON? {
    var reader = Self(rest: Array(text.utf8)[...])
    let value = reader.value(depth: 0)
    _ = reader.skip("\n")
    return reader.rest.isEmpty ? value : nil
  }

  private mutating func value(depth: Int) -> JSON? {
    guard depth < Self.maximumDepth else { return nil }
    if skip("{") { return object(depth: depth + 1) }
    if skip("[") { return array(depth: depth + 1) }
    if rest.first == UInt8(ascii: "\"") { return string().map(JSON.string) }
    if skip("true") { return .bool(true) }
    if skip("false") { return .bool(false) }
    if skip("null") { return .null }
    return number()
  }

  private mutating func object(depth: Int) -> JSON? {
    var members: [String: JSON] = [:]
    while !skip("}") {
      guard members.isEmpty || skip(","), let key = string(), skip(":"), let member = value(depth: depth),
        members.updateValue(member, forKey: key) == nil
      else { return nil }
    }
    return .object(members)
  }

  private mutating func array(depth: Int) -> JSON? {
    var items: [JSON] = []
    while !skip("]") {
      guard items.isEmpty || skip(","), let item = value(depth: depth) else { return nil }
      items.append(item)
    }
    return .array(items)
  }

  private mutating func string() -> String? {
    let whole = rest
    guard skip("\"") else { return nil }
    var isLiteral = true
    while let byte = rest.popFirst() {
      if byte == UInt8(ascii: "\"") {
        let quoted = whole[..<rest.startIndex]
        guard isLiteral else { return JSON(parsing: ByteBuffer(bytes: quoted))?.text }
        return String(decoding: quoted.dropFirst().dropLast(), as: UTF8.self)
      }
      if byte == UInt8(ascii: "\\") { rest = rest.dropFirst() }
      if byte == UInt8(ascii: "\\") || byte < UInt8(ascii: " ") { isLiteral = false }
    }
    return nil
  }

  private mutating func number() -> JSON? {
    let bytes = rest.prefix { "0123456789-+.eE".utf8.contains($0) }
    rest = rest[bytes.endIndex...]
    let text = String(decoding: bytes, as: UTF8.self)
    // `Int64` also reads `+1` and `01`, which JSON forbids.
    if let whole = Int64(text), String(whole) == text { return .integer(whole) }
    return JSON(parsing: ByteBuffer(bytes: bytes))
  }

  private mutating func skip(_ text: String) -> Bool {
    guard rest.starts(with: text.utf8) else { return false }
    rest = rest.dropFirst(text.utf8.count)
    return true
  }
}
