/// Writes a Protocol Buffers message. OTLP needs only these few field types, and nothing is ever read.
struct Protobuf {
  private(set) var bytes: [UInt8] = []

  init(_ write: (inout Protobuf) -> Void = { _ in }) { write(&self) }

  mutating func varint(_ field: Int, _ value: UInt64) {
    append(UInt64(field << 3))
    append(value)
  }

  mutating func fixed64(_ field: Int, _ value: UInt64) {
    append(UInt64(field << 3 | 1))
    withUnsafeBytes(of: value.littleEndian) { bytes += $0 }
  }

  mutating func double(_ field: Int, _ value: Double) { fixed64(field, value.bitPattern) }

  mutating func data(_ field: Int, _ value: some Collection<UInt8>) {
    append(UInt64(field << 3 | 2))
    append(UInt64(value.count))
    bytes += value
  }

  mutating func string(_ field: Int, _ value: String) { data(field, value.utf8) }

  mutating func message(_ field: Int, _ write: (inout Protobuf) -> Void) {
    data(field, Protobuf(write).bytes)
  }

  /// OTLP's `KeyValue`, with a string.
  mutating func attributes(_ field: Int, _ pairs: [(String, String)]) {
    for (key, value) in pairs {
      message(field) {
        $0.string(1, key)
        $0.message(2) { $0.string(1, value) }
      }
    }
  }

  private mutating func append(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    bytes.append(UInt8(rest))
  }
}
