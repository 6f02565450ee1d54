/// Runs a `WireRecord`'s description in one direction.
///
/// Reading first expects the fields as this program writes them: in the description's order, and no others. If
/// anything does not fit, the description runs again with a `FieldIndex`, and that pass alone decides the result.
///
/// An error stops all further reading and is thrown at the end, so a description needs no `try`, but must not trap
/// on values that were left blank.
public struct WireCoder: ~Copyable {
  public let isReading: Bool
  /// Whether the tag of the next field is read ahead: in the first pass, until an error.
  private(set) var readsAhead = false
  /// For a `WireValue` that writes itself.
  public var writer = WireWriter()
  @usableFromInline var reader: WireReader
  /// Nil in the first pass.
  @usableFromInline var index: FieldIndex?
  private var error: WireError?

  @usableFromInline
  init() {
    isReading = false
    reader = WireReader([])
  }

  /// Takes the rest of the reader's bytes as one record.
  @usableFromInline
  init(reading reader: consuming WireReader) {
    isReading = true
    readsAhead = true
    self.reader = reader
    self.reader.pending = 0
    advance()
  }
}

// MARK: Descriptions without a type

extension WireCoder {
  /// The record that a description writes.
  @inlinable
  public static func encode(_ describe: (inout WireCoder) -> Void) -> [UInt8] {
    var coder = WireCoder()
    describe(&coder)
    return coder.writer.bytes
  }

  /// Runs only the first pass over a record. False if that fails, which leaves open whether the record is valid.
  @inlinable
  public static func readInOrder(_ bytes: [UInt8], _ describe: (inout WireCoder) -> Void) -> Bool {
    var coder = WireCoder(reading: WireReader(bytes))
    describe(&coder)
    return coder.hasReadAll
  }

  @usableFromInline var hasReadAll: Bool { readsAhead && reader.pending == 0 }

  /// A required record that is described in place.
  @inlinable
  public mutating func record(_ number: Int, _ describe: (inout WireCoder) -> Void) {
    guard isReading else {
      let start = writer.beginRecord(number)
      describe(&self)
      return writer.setLength(ofRecordAt: start)
    }
    var cursor = 0
    guard find(number, from: &cursor), let outer = enterRecord() else { return lacks(field: number) }
    describe(&self)
    leaveRecord(for: outer)
  }
}

// MARK: Descriptions

extension WireCoder {
  /// A property's field, in the form that `WireField` lists for its type.
  @inlinable
  public mutating func field<Value: WireField>(_ number: Int, _ value: inout Value) {
    guard isReading else { return value.write(field: number, to: &self) }
    value.read(field: number, from: &self)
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
    var lists = ([Int64](), [Int64]())
    // The first pass reads a pair at a time, and the second all at once.
    repeat {
      lists.0 += value(one, [Int64]())
      lists.1 += value(other, [Int64]())
    } while reader.pendingNumber == one
    require(lists.0.count == lists.1.count, "fields \(one) and \(other) do not pair up")
    return Array(zip(lists.0, lists.1))
  }

  /// The format's version, in the record's first field. Another version is the error, whatever else is wrong.
  public mutating func version(_ version: UInt64, of what: StaticString) {
    guard isReading else { return writer.field(1, version) }
    guard nextUnread == 1 else { return fail(.malformed("\(what)'s format version is missing")) }
    var cursor = 0
    var damage = error.take()
    if find(1, from: &cursor), let found = UInt64.readValue(from: &self), found != version {
      damage = .unsupportedVersion(found)
    }
    if let damage { fail(damage) }
  }

  /// Refuses a record that was read, unless the condition holds.
  @inlinable
  public mutating func require(_ condition: @autoclosure () -> Bool, _ message: @autoclosure () -> String) {
    if isReading, !condition() { refuse(.malformed(message())) }
  }

  /// Ends the description of a record that is not stored, such as a report, so that a newer program may add fields.
  public mutating func skipUnknownFields() {
    index?.skipUnread()
    // The first pass cannot tell an unknown field from a known one that is out of order.
    if reader.pending != 0 { fail(.unknownField(reader.pendingNumber)) }
  }

  /// Refuses the record that is being read, unless it has an unknown field, which is then the error.
  public mutating func refuse(_ error: WireError) {
    if index == nil { fail(error) } else { index?.refuse(error) }
  }

  /// Refuses the data at once.
  public mutating func fail(_ error: WireError) {
    if self.error == nil { self.error = error }
    readsAhead = false
    reader.pending = 0
  }

  /// Whether the record has fields that the description has not asked for so far.
  public var hasUnreadFields: Bool { mutating get { nextUnread != nil } }
}

// MARK: Reading

extension WireCoder {
  /// For a `WireValue` that reads itself from the field that was found.
  @inlinable
  public mutating func read<Value>(_ body: (inout WireReader) throws(WireError) -> Value) -> Value? {
    do {
      let value = try body(&reader)
      advance()
      return value
    } catch {
      fail(error)
      return nil
    }
  }

  /// Of a field that occurs more than once, the last counts.
  @inlinable
  mutating func last<Value: WireValue>(_ number: Int) -> Value? {
    findLast(number, Value.self) ? Value.readValue(from: &self) : nil
  }

  mutating func readLast<Value>(_ number: Int, _ body: (inout WireReader) throws(WireError) -> Value)
    -> Value?
  {
    var value = nil as Value?
    var cursor = 0
    while find(number, from: &cursor) { value = read(body) }
    return value
  }

  /// A field of a value that has no blank to start from.
  @inlinable
  mutating func part<Value: WireField>(_ number: Int) -> Value? {
    if let value = Value.read(field: number, from: &self) { return value }
    lacks(field: number)
    return nil
  }

  @inlinable
  mutating func restore<Value: WireRepresentable>(_ stored: Value.Stored) -> Value? {
    do { return try Value.restoring(stored) } catch { fail(error) }
    return nil
  }

  /// False only if the record has no unread field with the number.
  @inlinable
  func mayHave(_ number: Int) -> Bool { reader.pendingNumber == number || index != nil }

  /// Moves the reader to the next field with the number. `cursor` starts at 0.
  @inlinable
  mutating func find(_ number: Int, from cursor: inout Int) -> Bool {
    reader.pendingNumber == number || index != nil && search(number, from: &cursor)
  }

  /// Moves the reader to the last field with the number. The earlier ones must be valid too.
  @inlinable
  mutating func findLast(_ number: Int, _ type: (some WireValue).Type) -> Bool {
    reader.pendingNumber == number || index != nil && searchLast(number, type)
  }

  @usableFromInline
  mutating func search(_ number: Int, from cursor: inout Int) -> Bool {
    guard case nil = error, let field = index?.take(number, from: &cursor) else { return false }
    reader.move(to: field)
    return true
  }

  @usableFromInline
  mutating func searchLast(_ number: Int, _ type: any WireValue.Type) -> Bool {
    var cursor = 0
    while search(number, from: &cursor) {
      guard index?.repeats(number, from: cursor) == true else { return true }
      _ = type.readValue(from: &self)
    }
    return false
  }

  /// The number of the innermost record's first unread field. A getter that is not mutating would copy the coder.
  @usableFromInline
  var nextUnread: Int? {
    mutating get {
      guard index == nil else { return index?.nextUnread }
      return reader.pending == 0 ? nil : reader.pendingNumber
    }
  }

  /// Opens the field that was found as a record, and returns where the enclosing one ends.
  @usableFromInline
  mutating func enterRecord() -> Int? {
    let outer = reader.limit
    do { try reader.enter() } catch {
      fail(error)
      return nil
    }
    if index == nil { advance() } else { indexRecord() }
    return outer
  }

  @usableFromInline
  mutating func leaveRecord(for outer: Int) {
    if mayHaveUnread { closeRecord() }
    reader.limit = outer
    advance()
  }

  /// Ends a pass over `source`, and throws the error of the second. False if it has begun the second.
  mutating func finishPass(over source: inout WireReader) throws(WireError) -> Bool {
    if mayHaveUnread { closeRecord() }
    guard let error else {
      source.skipRest()
      return true
    }
    guard index == nil else { throw error }
    self.error = nil
    reader = source
    index = FieldIndex()
    reader.pending = 0
    indexRecord()
    return false
  }

  @usableFromInline
  mutating func lacks(_ what: StaticString) { refuse(.malformed("\(what) is missing")) }

  @usableFromInline
  mutating func lacks(field number: Int) { refuse(.malformed("field \(number) is missing")) }

  @usableFromInline
  mutating func advance() {
    if readsAhead, !reader.readShortTag() { readTag() }
  }

  private mutating func readTag() {
    do { _ = try reader.next() } catch { fail(error) }
  }

  private mutating func indexRecord() {
    do { try index?.open(&reader) } catch { fail(error) }
  }

  private var mayHaveUnread: Bool { reader.pending != 0 || index != nil }

  private mutating func closeRecord() {
    if let unknown = nextUnread { fail(.unknownField(unknown)) }
    if let flaw = index?.unmetRequirement { fail(flaw) }
    index?.close()
  }
}
