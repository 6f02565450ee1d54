/// WireFormat: the one encoding of everything that outlives a process or leaves it — log entries,
/// snapshots, messages between managers.
///
/// The bytes follow the rules of protobuf's wire format
/// (<https://protobuf.dev/programming-guides/encoding/>): a record is a sequence of fields, each a tag
/// (`number << 3 | type`) and a value that is a varint or length-delimited. A field that has its default
/// value (0, false, empty) is not written. So a record grows by new field numbers, any protobuf tool can
/// inspect it, and equal values give equal bytes. Only two wire types are used: 0 (varint) and 2
/// (length-delimited).
///
/// It is hand-written because the pure core may import nothing but the standard library, and
/// swift-protobuf imports Foundation.
///
/// The generic functions that code one field are `@inlinable`: unspecialised, they take twice as long to code a
/// heartbeat. The protocols' default implementations for arrays and for top-level records are not. The compiler would
/// specialise them for each of some 300 conforming types, used or not, each with a copy of that type's description.
public struct WireWriter: ~Copyable {
  /// The first `count` bytes are written. An array's checks would cost more than writing a field does.
  private var storage = UnsafeMutableBufferPointer<UInt8>(start: nil, count: 0)
  @usableFromInline private(set) var count = 0

  public init() {}

  deinit { storage.deallocate() }

  /// A copy of the bytes written so far.
  public var bytes: [UInt8] { Array(UnsafeBufferPointer(start: storage.baseAddress, count: count)) }

  /// A bare varint, without a tag: 1 to 10 bytes, least significant group first.
  public mutating func varint(_ value: UInt64) {
    makeRoom(for: 10)
    count = put(value, at: count)
  }

  /// An unsigned number; 0 is not written.
  public mutating func field(_ number: Int, _ value: UInt64) {
    if value != 0 { present(number, value) }
  }

  /// A signed number in zigzag form; 0 is not written.
  public mutating func field(_ number: Int, _ value: Int64) {
    field(number, UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }

  /// A signed number in zigzag form; 0 is not written.
  public mutating func field(_ number: Int, _ value: Int) {
    field(number, Int64(value))
  }

  /// A truth value; `false` is not written.
  public mutating func field(_ number: Int, _ value: Bool) {
    field(number, value ? 1 as UInt64 : 0)
  }

  /// A text in UTF-8; the empty text is not written.
  public mutating func field(_ number: Int, _ value: String) {
    if !value.isEmpty { present(number, value) }
  }

  /// Bytes; an empty array is not written.
  public mutating func field(_ number: Int, _ value: [UInt8]) {
    if !value.isEmpty { value.withUnsafeBufferPointer { delimited(number, $0) } }
  }

  /// One of a plain enumeration's cases, by its raw value; 0 is not written.
  @inlinable
  public mutating func field(_ number: Int, _ value: some RawRepresentable<UInt64>) {
    field(number, value.rawValue)
  }

  /// A record inside this one. It is written even when all its fields have their defaults, so that
  /// presence can be told from absence.
  @inlinable
  public mutating func field(_ number: Int, _ value: some WireEncodable) {
    record(number) { value.encode(into: &$0) }
  }

  /// A record that may be absent.
  @inlinable
  public mutating func field(_ number: Int, _ value: (some WireEncodable)?) {
    if let value { field(number, value) }
  }

  /// A record written in place: `body` writes its fields, and nothing but fields.
  ///
  /// The length stands before the fields but is known only after them: one byte is kept free for it, and
  /// longer records are moved to make room. So no record needs a buffer of its own.
  @inlinable
  public mutating func record(_ number: Int, _ body: (inout WireWriter) -> Void) {
    let start = beginRecord(number)
    body(&self)
    setLength(ofRecordAt: start)
  }

  /// Records, one field each, in order.
  @inlinable
  public mutating func repeated(_ number: Int, _ values: some Sequence<some WireEncodable>) {
    for value in values { field(number, value) }
  }

  /// Texts, one field each, in order; empty texts are kept.
  @inlinable
  public mutating func repeated(_ number: Int, _ values: some Sequence<String>) {
    for value in values { present(number, value) }
  }

  /// Numbers, packed into one field; an empty list is not written.
  @inlinable
  public mutating func packed(_ number: Int, _ values: some Collection<UInt64>) {
    guard !values.isEmpty else { return }
    record(number) { inner in
      for value in values { inner.varint(value) }
    }
  }

  /// Adds whole fields that were written before.
  mutating func append(_ fields: [UInt8]) {
    makeRoom(for: fields.count)
    count = storage[count...].initialize(fromContentsOf: fields)
  }

  /// Replaces `target` with the bytes written since `start`.
  func copy(from start: Int, into target: inout [UInt8]) {
    target.replaceSubrange(target.indices, with: storage.extracting(start..<count))
  }

  /// Returns where the record's fields begin.
  @usableFromInline
  mutating func beginRecord(_ number: Int) -> Int {
    begin(number, .delimited, with: 0)
    return count
  }

  @usableFromInline
  mutating func setLength(ofRecordAt start: Int) {
    guard count - start < 0x80 else { return setLongLength(ofRecordAt: start) }
    storage[start - 1] = UInt8(truncatingIfNeeded: count - start)
  }

  private mutating func setLongLength(ofRecordAt start: Int) {
    let length = count - start
    let extra = (Int.bitWidth - length.leadingZeroBitCount - 1) / 7
    makeRoom(for: extra)
    _ = storage[(start + extra)...].update(fromContentsOf: storage.extracting(start..<count))
    count = put(UInt64(length), at: start - 1) + length
  }

  private mutating func delimited(_ number: Int, _ content: UnsafeBufferPointer<UInt8>) {
    begin(number, .delimited, with: UInt64(content.count))
    guard let source = content.baseAddress else { return }
    makeRoom(for: content.count)
    // `begin` has allocated the storage.
    (storage.baseAddress! + count).initialize(from: source, count: content.count)
    count += content.count
  }

  /// A tag and the varint that follows it.
  private mutating func begin(_ number: Int, _ type: WireType, with value: UInt64) {
    precondition(number > 0, "a field's number is positive")
    makeRoom(for: 20)
    count = put(value, at: put(UInt64(number) << 3 | UInt64(type.rawValue), at: count))
  }

  /// Writes a varint, for which there must be room, and returns its end.
  private func put(_ value: UInt64, at start: Int) -> Int {
    var rest = value
    var position = start
    let storage = storage
    while rest >= 0x80 {
      storage[position] = UInt8(truncatingIfNeeded: rest) | 0x80
      position &+= 1
      rest >>= 7
    }
    storage[position] = UInt8(truncatingIfNeeded: rest)
    return position &+ 1
  }

  private mutating func makeRoom(for size: Int) {
    if storage.count &- count < size { grow(by: size) }
  }

  private mutating func grow(by size: Int) {
    // The first is enough for most messages.
    let larger = UnsafeMutableBufferPointer<UInt8>.allocate(
      capacity: max(1000, 2 * storage.count, count + size))
    _ = larger.initialize(fromContentsOf: storage.extracting(..<count))
    storage.deallocate()
    storage = larger
  }
}

// MARK: Fields whose presence says something

extension WireWriter {
  /// A number that is written even when it is 0.
  public mutating func present(_ number: Int, _ value: UInt64) {
    begin(number, .varint, with: value)
  }

  /// A signed number in zigzag form that is written even when it is 0.
  public mutating func present(_ number: Int, _ value: Int64) {
    present(number, UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }

  /// A signed number in zigzag form that is written even when it is 0.
  public mutating func present(_ number: Int, _ value: Int) {
    present(number, Int64(value))
  }

  /// A text that is written even when it is empty.
  public mutating func present(_ number: Int, _ value: String) {
    var value = value
    value.withUTF8 { delimited(number, $0) }
  }

  /// An empty record: a case of an enumeration that carries nothing (yet).
  public mutating func bare(_ number: Int) {
    _ = beginRecord(number)
  }
}

/// How a field's value is laid out.
enum WireType: Int {
  case varint = 0
  case delimited = 2
}

/// A value that writes itself as a record's fields.
public protocol WireEncodable {
  func encode(into writer: inout WireWriter)
}

/// A value that reads itself from a record's fields.
public protocol WireDecodable {
  /// Reads all fields of `reader`. Throws on an unknown field, so that an old program refuses data rather
  /// than misread it. Data that is not stored, such as a report, may `skip` the field.
  init(from reader: inout WireReader) throws(WireError)
}

public typealias WireCodable = WireEncodable & WireDecodable

extension WireEncodable {
  /// The value as the bytes of one record.
  @inlinable
  public func encoded() -> [UInt8] {
    var writer = WireWriter()
    encode(into: &writer)
    return writer.bytes
  }
}

extension WireDecodable {
  /// Reads a value from the bytes of one record.
  @inlinable
  public init(decoding bytes: [UInt8]) throws(WireError) {
    var reader = WireReader(bytes)
    try self.init(from: &reader)
  }
}
