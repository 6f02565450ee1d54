/// Runs a `WireRecord`'s description in one direction.
///
/// To read a record, it first notes where each field is; the description then asks for them by number. An error
/// stops all further reading and is thrown at the end, so a description needs no `try`, but must not trap on
/// values that were left blank.
public struct WireCoder: Sendable {
  public let isReading: Bool
  /// For a `WireValue` that writes itself.
  public var writer = WireWriter()
  @usableFromInline var reader: WireReader
  /// The fields of the open records, innermost last. A field that was read has the number 0.
  private var fields: [WireReader.Field] = []
  @usableFromInline var record = OpenRecord()
  private var error: WireError?
  /// The first unmet requirement, and the depth of its record. An unknown field there is the better explanation.
  private var flaw: (error: WireError, depth: Int)?

  @usableFromInline
  init() {
    isReading = false
    reader = WireReader([] as [UInt8])
  }

  /// Takes the rest of the reader's bytes as one record.
  @usableFromInline
  init(reading reader: inout WireReader) {
    isReading = true
    self.reader = reader
    fields.reserveCapacity(24)
    findFields()
    reader = self.reader
  }
}

// MARK: Descriptions

extension WireCoder {
  /// A property's field, in the form that `WireField` lists for its type.
  @inlinable
  public mutating func field<Value: WireField>(_ number: Int, _ value: inout Value) {
    guard isReading else { return value.write(field: number, to: &self) }
    if let found = Value.read(field: number, from: &self) { value = found }
  }

  /// A field without which the record is malformed, so neither 0 nor empty. The error names `what`.
  @inlinable
  public mutating func field<Value: WireValue>(
    _ number: Int, _ value: inout Value, required what: StaticString
  ) {
    guard isReading else { return value.write(field: number, to: &self) }
    guard let found: Value = last(number), !found.isOmitted else { return lacks(what) }
    value = found
  }

  /// A field that is omitted if it has the value `usual`, and otherwise always written.
  @inlinable
  public mutating func field<Value: WireValue & Equatable>(
    _ number: Int, _ value: inout Value, unless usual: Value
  ) {
    if isReading {
      value = last(number) ?? usual
    } else if value != usual {
      value.write(value: number, to: &self)
    }
  }

  /// An optional array that is nil if it has no elements.
  @inlinable
  public mutating func field<Element: WireElement>(_ number: Int, nonEmpty elements: inout [Element]?) {
    let all = value(number, elements ?? [])
    if isReading { elements = all.isEmpty ? nil : all }
  }

  /// An optional value in a record of its own, so that nil differs from 0 and from an empty array.
  @inlinable
  public mutating func field<Value: WireField>(_ number: Int, boxed value: inout Value?) {
    value = self.value(number, value.map { WireBox($0) })?.content
  }

  /// A field that is derived from properties. Writes `value` and returns it, or returns the value that was read.
  @inlinable
  public mutating func value<Value: WireField>(_ number: Int, _ value: consuming Value) -> Value {
    field(number, &value)
    return value
  }

  /// Pairs without a record of their own: the two fields alternate.
  public mutating func alternating(_ one: Int, _ other: Int, _ pairs: [(Int64, Int64)]) -> [(Int64, Int64)] {
    for pair in pairs where !isReading {
      writer.present(one, pair.0)
      writer.present(other, pair.1)
    }
    guard isReading else { return pairs }
    let lists = (value(one, [Int64]()), value(other, [Int64]()))
    require(lists.0.count == lists.1.count, "fields \(one) and \(other) do not pair up")
    return Array(zip(lists.0, lists.1))
  }

  /// The format's version, in the record's first field. Another version is the error, whatever else is wrong.
  public mutating func version(_ version: UInt64, of what: StaticString) {
    guard isReading else { return writer.field(1, version) }
    guard nextUnread == 1 else { return fail(.malformed("\(what)'s format version is missing")) }
    var (cursor, damage) = (firstField, error.take())
    if find(1, from: &cursor), let found = UInt64.readValue(from: &self), found != version {
      damage = .unsupportedVersion(found)
    }
    error = error ?? damage
  }

  /// Refuses a record that was read, unless the condition holds.
  @inlinable
  public mutating func require(_ condition: @autoclosure () -> Bool, _ message: @autoclosure () -> String) {
    if isReading, !condition() { refuse(.malformed(message())) }
  }

  /// Ends the description of a record that is not stored, such as a report, so that a newer program may add fields.
  public mutating func skipUnknownFields() {
    (record.present, record.unread) = (0, 0)
  }

  /// Refuses the record that is being read, unless it has an unknown field, which is then the error.
  public mutating func refuse(_ error: WireError) {
    if flaw == nil { flaw = (error, record.depth) }
  }

  /// Refuses the data at once.
  public mutating func fail(_ error: WireError) {
    if self.error == nil { self.error = error }
  }

  /// Whether the record has fields that the description has not asked for so far.
  public var hasUnreadFields: Bool { nextUnread != nil }
}

// MARK: Reading

extension WireCoder {
  /// The progress in one record.
  @usableFromInline
  struct OpenRecord: Sendable {
    /// Its part of `fields` begins here at the latest, and has this many unread ones.
    @usableFromInline var firstField = 0
    var unread = 0
    /// A bit for each field number modulo 64 that occurs, and that occurs again. They spare most searches.
    @usableFromInline var present: UInt64 = 0
    @usableFromInline var repeated: UInt64 = 0
    var depth = 0
    /// The size of `fields` and the reader's limit, while a record inside it is open.
    var ends = (fields: 0, bytes: 0)
  }

  @inlinable var firstField: Int { record.firstField }

  /// For a `WireValue` that reads itself from the field that was found.
  @inlinable
  public mutating func read<Value>(_ body: (inout WireReader) throws(WireError) -> Value) -> Value? {
    do { return try body(&reader) } catch { fail(error) }
    return nil
  }

  /// Of a field that occurs more than once, the last counts.
  @inlinable
  mutating func last<Value: WireValue>(_ number: Int) -> Value? {
    var cursor = firstField
    guard find(number, from: &cursor) else { return nil }
    while (record.repeated &>> number) & 1 != 0, has(number, from: cursor) {
      _ = Value.readValue(from: &self)
      guard find(number, from: &cursor) else { return nil }
    }
    return Value.readValue(from: &self)
  }

  mutating func readLast<Value>(_ number: Int, _ body: (inout WireReader) throws(WireError) -> Value)
    -> Value?
  {
    var (value, cursor) = (nil as Value?, firstField)
    while find(number, from: &cursor) { value = read(body) }
    return value
  }

  /// A field of a value that has no blank to start from.
  @inlinable
  mutating func part<Value: WireField>(_ number: Int) -> Value? {
    if let value = Value.read(field: number, from: &self) { return value }
    refuse(.malformed("field \(number) is missing"))
    return nil
  }

  @inlinable
  mutating func restore<Value: WireRepresentable>(_ stored: Value.Stored) -> Value? {
    do { return try Value.restoring(stored) } catch { fail(error) }
    return nil
  }

  /// Moves the reader to the next field with the number.
  @inlinable
  mutating func find(_ number: Int, from cursor: inout Int) -> Bool {
    (record.present &>> number) & 1 != 0 && search(number, from: &cursor)
  }

  @usableFromInline
  mutating func search(_ number: Int, from cursor: inout Int) -> Bool {
    while cursor < fields.count, fields[cursor].number != number { cursor += 1 }
    guard cursor < fields.count, case nil = error else { return false }
    reader.move(to: fields[cursor])
    fields[cursor].number = 0
    record.unread -= 1
    if cursor == record.firstField { record.firstField += 1 }
    cursor += 1
    return true
  }

  @usableFromInline
  func has(_ number: Int, from cursor: Int) -> Bool { fields[cursor...].contains { $0.number == number } }

  /// The number of the innermost record's first unread field.
  @usableFromInline
  var nextUnread: Int? { record.unread == 0 ? nil : fields[firstField...].first { $0.number != 0 }?.number }

  /// Opens the field that was found as a record, and returns the enclosing one.
  @usableFromInline
  mutating func enterRecord() -> OpenRecord? {
    var outer = record
    outer.ends = (fields.count, reader.limit)
    do { try reader.enter() } catch {
      fail(error)
      return nil
    }
    record = OpenRecord(firstField: fields.count, depth: outer.depth + 1)
    findFields()
    return outer
  }

  @usableFromInline
  mutating func leaveRecord(for outer: OpenRecord) {
    checkRecord()
    fields.removeLast(fields.count - outer.ends.fields)
    (record, reader.limit) = (outer, outer.ends.bytes)
  }

  @usableFromInline
  mutating func finish() throws(WireError) {
    checkRecord()
    if let error { throw error }
  }

  @usableFromInline
  mutating func lacks(_ what: StaticString) { refuse(.malformed("\(what) is missing")) }

  private mutating func findFields() {
    do {
      while let field = try reader.nextField() {
        record.repeated |= record.present & (1 &<< field.number)
        record.present |= 1 &<< field.number
        record.unread += 1
        fields.append(field)
      }
    } catch {
      fail(error)
    }
  }

  private mutating func checkRecord() {
    if let unknown = nextUnread { fail(.unknownField(unknown)) }
    if flaw?.depth == record.depth, let flaw { fail(flaw.error) }
  }
}
