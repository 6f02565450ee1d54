/// Reads a record's fields one after the other. It never traps on foreign bytes: whatever does not fit is a
/// `WireError`. Only data whose order of fields matters is read with it directly; other types are a `WireRecord`.
public struct WireReader: Sendable {
  private let bytes: [UInt8]
  @usableFromInline private(set) var position = 0
  /// The end of the record that is being read.
  var limit: Int
  /// The tag of the field whose value is read next; 0 if there is none.
  @usableFromInline var pending = 0

  public init(_ bytes: [UInt8]) {
    self.bytes = bytes
    limit = bytes.count
  }

  /// Whether all bytes are read.
  public var isAtEnd: Bool { position == limit }

  @inlinable var pendingNumber: Int { pending >> 3 }

  /// The number of the next field, or nil at the record's end. The field's value must be read next.
  public mutating func next() throws(WireError) -> Int? {
    guard !isAtEnd else { return nil }
    pending = try tag()
    return pendingNumber
  }

  public mutating func uint() throws(WireError) -> UInt64 {
    try expect(.varint)
    return try varint()
  }

  public mutating func int64() throws(WireError) -> Int64 {
    let raw = try uint()
    return Int64(bitPattern: (raw >> 1) ^ (~(raw & 1) &+ 1))
  }

  public mutating func int() throws(WireError) -> Int {
    let value = try int64()
    guard let value = Int(exactly: value) else { throw .malformed("number \(value) is out of range") }
    return value
  }

  public mutating func bool() throws(WireError) -> Bool {
    switch try uint() {
    case 0: return false
    case 1: return true
    case let other: throw .malformed("truth value", other)
    }
  }

  public mutating func data() throws(WireError) -> [UInt8] {
    let range = try delimited()
    return Array(bytes[range])
  }

  public mutating func string() throws(WireError) -> String {
    let range = try delimited()
    let text = bytes.withUnsafeBufferPointer { String(utf8: UnsafeBufferPointer(rebasing: $0[range])) }
    guard let text else { throw .malformed("text is not UTF-8") }
    return text
  }

  @inlinable
  public mutating func record<Value: WireDecodable>(
    _ type: Value.Type = Value.self
  ) throws(WireError) -> Value {
    var inner = try nested()
    return try Value(from: &inner)
  }

  /// The fields of a record inside this one, to be read in place.
  public mutating func nested() throws(WireError) -> WireReader {
    let range = try delimited()
    var inner = self
    inner.position = range.lowerBound
    inner.limit = range.upperBound
    return inner
  }

  public mutating func packed() throws(WireError) -> [UInt64] {
    var inner = try nested()
    var values: [UInt64] = []
    while !inner.isAtEnd { values.append(try inner.varint()) }
    return values
  }

  /// Skips an unknown field. Safe only in data that is not stored.
  public mutating func skip() throws(WireError) {
    if pending & 7 == WireType.varint.rawValue { _ = try uint() } else { _ = try delimited() }
  }

  /// The place of a field's value.
  struct Field {
    var tag: Int
    let position: Int

    var number: Int { tag >> 3 }
  }

  /// Passes over the next field, and returns its place.
  mutating func nextField() throws(WireError) -> Field? {
    guard try next() != nil else { return nil }
    let field = Field(tag: pending, position: position)
    try skip()
    return field
  }

  /// Returns to a field, whose value must be read next.
  mutating func move(to field: Field) {
    position = field.position
    pending = field.tag
  }

  /// Makes the next field the pending one, if there is one. False, with no change, unless its tag is one valid byte.
  mutating func readShortTag() -> Bool {
    guard position < limit else { return true }
    let byte = Int(bytes[position])
    guard Self.isShortTag(byte) else { return false }
    pending = byte
    position = position + 1
    return true
  }

  private static func isShortTag(_ byte: Int) -> Bool { byte >= 1 << 3 && byte & 0b1000_0101 == 0 }

  /// Passes over the span's bytes as its reader did. False, with no change, unless they are next.
  @usableFromInline
  mutating func skip(_ span: borrowing WireSpan) -> Bool {
    let end = position + span.bytes.count
    guard pending == span.tags.before, span.tags.after == 0 ? end == limit : end <= limit,
      bytes.span.extracting(position..<end).bytes.hasSameBytes(as: span.bytes.span.bytes)
    else { return false }
    pending = span.tags.after
    position = end
    return true
  }

  /// Replaces `target` with the bytes read since `start`.
  func copy(from start: Int, into target: inout [UInt8]) {
    target.replaceSubrange(target.indices, with: bytes[start..<position])
  }

  /// Goes on inside the pending field, up to a new `limit`.
  mutating func enter() throws(WireError) {
    let range = try delimited()
    position = range.lowerBound
    limit = range.upperBound
  }

  mutating func skipRest() { position = limit }

  /// A bare varint, without a tag.
  public mutating func varint() throws(WireError) -> UInt64 {
    guard position < limit else { throw .truncated }
    var value = UInt64(bytes[position])
    var shift = 7 as UInt64
    var next = position + 1
    // Most tags, lengths and values take one byte.
    if value < 0x80 {
      position = next
      return value
    }
    value &= 0x7f
    while next < limit {
      let byte = bytes[next]
      next += 1
      guard shift < 63 || byte <= 1 else { throw .malformed("varint over 64 bits") }
      value |= UInt64(byte & 0x7f) &<< shift
      if byte < 0x80 {
        position = next
        return value
      }
      shift &+= 7
    }
    throw .truncated
  }

  private mutating func expect(_ type: WireType) throws(WireError) {
    guard pending != 0, pending & 7 == type.rawValue else { throw typeError }
    pending = 0
  }

  private var typeError: WireError {
    .malformed(pending == 0 ? "value without a tag" : "field \(pendingNumber) has another type")
  }

  private mutating func delimited() throws(WireError) -> Range<Int> {
    try expect(.delimited)
    let count = try varint()
    guard count <= UInt64(truncatingIfNeeded: limit &- position) else { throw .truncated }
    let range = position..<position &+ Int(truncatingIfNeeded: count)
    position = range.upperBound
    return range
  }

  private mutating func tag() throws(WireError) -> Int {
    let tag = try varint()
    guard WireType(rawValue: Int(tag & 7)) != nil, tag >= 1 << 3, tag < 1 << 32 else {
      throw .malformed("tag", tag)
    }
    return Int(tag)
  }
}

extension RawSpan {
  /// Compares eight bytes at a time. Both have the same length, and each load checks its bounds.
  fileprivate func hasSameBytes(as other: RawSpan) -> Bool {
    var offset = 0
    while offset &+ 8 <= byteCount {
      guard load(UInt64.self, at: offset) == other.load(UInt64.self, at: offset) else { return false }
      offset &+= 8
    }
    while offset < byteCount {
      guard load(UInt8.self, at: offset) == other.load(UInt8.self, at: offset) else { return false }
      offset &+= 1
    }
    return true
  }

  private func load<Number: BitwiseCopyable>(_ type: Number.Type, at offset: Int) -> Number {
    unsafeLoadUnaligned(fromByteOffset: offset, as: type)
  }
}

extension String {
  /// Nil unless the bytes are valid UTF-8.
  fileprivate init?(utf8 bytes: UnsafeBufferPointer<UInt8>) {
    // Most texts are short names, which fit into the string itself. For them this is twice as fast.
    if bytes.count <= 15, bytes.allSatisfy({ $0 < 0x80 }) {
      self.init(unsafeUninitializedCapacity: 15) { $0.initialize(fromContentsOf: bytes) }
    } else {
      guard let text = try? UTF8Span(validating: bytes.span) else { return nil }
      self.init(copying: text)
    }
  }
}

// MARK: Enumerations whose cases carry something

/// Such an enumeration is a record with one field: its number is the case, its value what the case carries.
extension WireReader {
  /// The number of the record's one field.
  public mutating func kind(of what: StaticString) throws(WireError) -> Int {
    guard let kind = try next() else { throw .malformed("\(what) is missing") }
    return kind
  }

  /// A case that carries nothing: its field is an empty record.
  @inlinable
  public mutating func bare<Value>(_ value: Value) throws(WireError) -> Value {
    var inner = try nested()
    if let field = try inner.next() { throw .unknownField(field) }
    return value
  }
}

/// Why bytes could not be read.
public enum WireError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The bytes end inside a field.
  case truncated
  /// The bytes break the format's rules.
  case malformed(String)
  /// A field that this program's version does not know: the writer is newer.
  case unknownField(Int)
  /// A kind (of an intent, a message, an enumeration) that this program's version does not know.
  case unknownKind(UInt64)
  /// A format version that this program does not know: the writer is newer.
  case unsupportedVersion(UInt64)

  static func malformed(_ what: StaticString, _ value: UInt64) -> Self { .malformed("\(what) \(value)") }

  public var description: String {
    switch self {
    case .truncated: "the record is cut off"
    case .malformed(let what): "the record is malformed: \(what)"
    case .unknownField(let number):
      "the record has a field \(number) that this version does not know; upgrade this manager"
    case .unknownKind(let kind):
      "the record has a kind \(kind) that this version does not know; upgrade this manager"
    case .unsupportedVersion(let version):
      "the record has the format version \(version), which this version cannot read; upgrade this manager"
    }
  }
}
