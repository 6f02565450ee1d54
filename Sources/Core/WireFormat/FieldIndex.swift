/// The places of the fields of all open records, for reading them in any order.
@usableFromInline
struct FieldIndex: Sendable {
  /// The progress in one record.
  private struct Record {
    /// Its part of `fields` begins at `start`, and has no unread field before `firstUnread`.
    let start: Int
    var firstUnread: Int
    var unread = 0
    /// A bit for each field number modulo 64 that occurs, and that occurs again. They spare most searches.
    var present: UInt64 = 0
    var repeated: UInt64 = 0
  }

  /// Innermost last. A field that was read has the tag 0.
  private var fields: [WireReader.Field] = []
  private var record = Record(start: 0, firstUnread: 0)
  private var enclosing: [Record] = []
  /// The first unmet requirement, and the depth of its record. An unknown field there is the better explanation.
  private var flaw: (error: WireError, depth: Int)?

  /// The number of the innermost record's first unread field.
  var nextUnread: Int? {
    record.unread == 0 ? nil : fields[record.firstUnread...].first { $0.tag != 0 }?.number
  }

  /// The unmet requirement of the innermost record.
  var unmetRequirement: WireError? { flaw?.depth == enclosing.count ? flaw?.error : nil }

  /// Opens a record with the rest of the reader's fields. After an error it has those before the damage.
  mutating func open(_ reader: inout WireReader) throws(WireError) {
    enclosing.append(record)
    record = Record(start: fields.count, firstUnread: fields.count)
    while let field = try reader.nextField() {
      record.repeated |= record.present & (1 &<< field.number)
      record.present |= 1 &<< field.number
      record.unread += 1
      fields.append(field)
    }
  }

  mutating func close() {
    fields.removeLast(fields.count - record.start)
    record = enclosing.removeLast()
  }

  /// Marks the next field with the number as read, and returns it. `cursor` starts at 0.
  mutating func take(_ number: Int, from cursor: inout Int) -> WireReader.Field? {
    guard (record.present &>> number) & 1 != 0 else { return nil }
    cursor = max(cursor, record.firstUnread)
    while cursor < fields.count, fields[cursor].number != number { cursor += 1 }
    guard cursor < fields.count else { return nil }
    let field = fields[cursor]
    fields[cursor].tag = 0
    record.unread -= 1
    if cursor == record.firstUnread { record.firstUnread += 1 }
    cursor += 1
    return field
  }

  /// Whether a field that was taken occurs again.
  func repeats(_ number: Int, from cursor: Int) -> Bool {
    (record.repeated &>> number) & 1 != 0 && fields[cursor...].contains { $0.number == number }
  }

  mutating func skipUnread() {
    record.present = 0
    record.unread = 0
  }

  mutating func refuse(_ error: WireError) {
    if flaw == nil { flaw = (error, enclosing.count) }
  }
}
