/// A type with one description of its fields, which both writes and reads it.
///
///     extension Mount: WireRecord {
///       static let blank = Mount(kind: .bind, source: "", target: "")
///
///       mutating func describe(to coder: inout WireCoder) {
///         coder.field(1, &kind, required: "a mount's kind")
///         coder.field(2, &source)
///         coder.field(46, &options)
///       }
///     }
///
/// Fields are written in the order of the description, and read in any order. A new field gets the next free
/// number; a number is never reused. A field that the description does not name is an error, so that an old
/// program refuses data rather than misread it.
public protocol WireRecord: WireValue, WireCodable {
  /// The value that reading starts from. Only a nested record that is absent, and not required, keeps its part.
  /// A frequent record computes it, which is cheaper than copying a stored one.
  static var blank: Self { get }

  /// Names each field once. Writing runs it on a copy.
  mutating func describe(to coder: inout WireCoder)
}

extension WireRecord {
  @inlinable
  public mutating func write(value number: Int, to coder: inout WireCoder) {
    let start = coder.writer.beginRecord(number)
    describe(to: &coder)
    coder.writer.setLength(ofRecordAt: start)
  }

  @inlinable
  public static func readValue(from coder: inout WireCoder) -> Self? {
    guard let outer = coder.enterRecord() else { return nil }
    var value = blank
    value.describe(to: &coder)
    coder.leaveRecord(for: outer)
    return value
  }

  public func encode(into writer: inout WireWriter) {
    var value = self
    var coder = WireCoder()
    swap(&writer, &coder.writer)
    value.describe(to: &coder)
    swap(&writer, &coder.writer)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    var coder = WireCoder(reading: reader)
    self = .blank
    describe(to: &coder)
    if try coder.finishPass(over: &reader) { return }
    self = .blank
    describe(to: &coder)
    _ = try coder.finishPass(over: &reader)
  }
}

/// A record of two values, in fields 1 and 2. It needs no type of its own.
public struct WirePair<First: WireField, Second: WireField>: WireValue {
  public var first: First
  public var second: Second

  @inlinable
  public init(_ first: First, _ second: Second) {
    self.first = first
    self.second = second
  }

  @inlinable
  public mutating func write(value number: Int, to coder: inout WireCoder) {
    let start = coder.writer.beginRecord(number)
    first.write(field: 1, to: &coder)
    second.write(field: 2, to: &coder)
    coder.writer.setLength(ofRecordAt: start)
  }

  @inlinable
  public static func readValue(from coder: inout WireCoder) -> Self? {
    guard let outer = coder.enterRecord() else { return nil }
    defer { coder.leaveRecord(for: outer) }
    guard case (let first?, let second?) = (coder.part(1) as First?, coder.part(2) as Second?) else {
      return nil
    }
    return Self(first, second)
  }
}

/// A value in field 1 of a record of its own.
public struct WireBox<Content: WireField>: WireValue {
  public var content: Content

  @inlinable
  public init(_ content: Content) { self.content = content }

  @inlinable
  public mutating func write(value number: Int, to coder: inout WireCoder) {
    let start = coder.writer.beginRecord(number)
    content.write(field: 1, to: &coder)
    coder.writer.setLength(ofRecordAt: start)
  }

  @inlinable
  public static func readValue(from coder: inout WireCoder) -> Self? {
    guard let outer = coder.enterRecord() else { return nil }
    defer { coder.leaveRecord(for: outer) }
    return (coder.part(1) as Content?).map { Self($0) }
  }
}
