/// Reads chosen fields of an encoded record and ignores the rest. The invariants look at every frame and every entry,
/// and this costs a fifth of `WireReader`, which also validates.
struct Skimmer {
  struct Field {
    let number: UInt64
    /// A number, or the length of the content that follows.
    let value: UInt64
    let hasContent: Bool
  }

  private let bytes: [UInt8]
  private var position = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  /// Nil at the end. After a field with content, the next one is inside that content unless it is skipped.
  @inline(__always)
  mutating func next() -> Field? {
    guard let tag = varint(), let value = varint() else { return nil }
    return Field(number: tag >> 3, value: value, hasContent: tag & 7 != 0)
  }

  mutating func skipContent(of field: Field) {
    if field.hasContent { position += Int(min(field.value, UInt64(bytes.count))) }
  }

  @inline(__always)
  private mutating func varint() -> UInt64? {
    var (value, shift): (UInt64, UInt64) = (0, 0)
    while position < bytes.count {
      let byte = bytes[position]
      position += 1
      value |= UInt64(byte & 0x7f) &<< shift
      if byte < 0x80 { return value }
      shift &+= 7
    }
    return nil
  }
}
