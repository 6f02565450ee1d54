/// A property's type, which decides how its field is encoded:
///
/// | Type | Field |
/// |---|---|
/// | A number, `Bool`, `String`, `[UInt8]`, a `WireRepresentable` | omitted if it is 0, false or empty |
/// | A `WireRecord` | always written |
/// | An optional | omitted if it is nil, and written even if it is 0 or empty |
/// | An array | one field for each element; `UInt64`s and the types that they represent are packed into one |
public protocol WireField {
  mutating func write(field number: Int, to coder: inout WireCoder)
  /// Nil if the field is absent and the type has no value for that, or after an error.
  static func read(field number: Int, from coder: inout WireCoder) -> Self?
  /// The same in place: keeps the value where that is nil.
  mutating func read(field number: Int, from coder: inout WireCoder)
}

/// An element of an array.
public protocol WireElement {
  static func write(_ elements: [Self], field number: Int, to coder: inout WireCoder)
  static func readElements(field number: Int, from coder: inout WireCoder) -> [Self]
}

/// A type that takes exactly one field.
public protocol WireValue: WireField, WireElement {
  /// The value of an absent field, if there is one.
  static var omitted: Self? { get }
  var isOmitted: Bool { get }
  /// Writes the field, whatever the value.
  mutating func write(value number: Int, to coder: inout WireCoder)
  /// Reads the field that the coder has found. Nil after an error.
  static func readValue(from coder: inout WireCoder) -> Self?
}

extension WireValue {
  @inlinable public static var omitted: Self? { nil }
  @inlinable public var isOmitted: Bool { false }

  @inlinable
  public mutating func write(field number: Int, to coder: inout WireCoder) {
    if !isOmitted { write(value: number, to: &coder) }
  }

  @inlinable
  public static func read(field number: Int, from coder: inout WireCoder) -> Self? {
    coder.last(number) ?? omitted
  }

  @inlinable
  public mutating func read(field number: Int, from coder: inout WireCoder) {
    if let found = Self.read(field: number, from: &coder) { self = found }
  }

  public static func write(_ elements: [Self], field number: Int, to coder: inout WireCoder) {
    for var element in elements { element.write(value: number, to: &coder) }
  }

  public static func readElements(field number: Int, from coder: inout WireCoder) -> [Self] {
    var elements = [Self]()
    var cursor = 0
    while coder.find(number, from: &cursor) {
      guard let element = readValue(from: &coder) else { break }
      elements.append(element)
    }
    return elements
  }
}

extension Optional: WireField where Wrapped: WireValue {
  @inlinable
  public mutating func write(field number: Int, to coder: inout WireCoder) {
    self?.write(value: number, to: &coder)
  }

  @inlinable
  public static func read(field number: Int, from coder: inout WireCoder) -> Self? {
    .some(coder.last(number))
  }

  @inlinable
  public mutating func read(field number: Int, from coder: inout WireCoder) {
    if coder.mayHave(number) || self != nil { self = coder.last(number) }
  }
}

extension Array: WireField where Element: WireElement {
  @inlinable
  public mutating func write(field number: Int, to coder: inout WireCoder) {
    if !isEmpty { Element.write(self, field: number, to: &coder) }
  }

  @inlinable
  public static func read(field number: Int, from coder: inout WireCoder) -> Self? {
    Element.readElements(field: number, from: &coder)
  }

  @inlinable
  public mutating func read(field number: Int, from coder: inout WireCoder) {
    if coder.mayHave(number) || !isEmpty { self = Element.readElements(field: number, from: &coder) }
  }
}

// MARK: Types that are stored as another one

/// A value that is stored as a simpler one, such as an ID as its number. An enumeration with raw values
/// needs only to declare the conformance.
public protocol WireRepresentable: WireValue {
  associatedtype Stored: WireValue
  var stored: Stored { get }
  static func restoring(_ stored: Stored) throws(WireError) -> Self
}

extension WireRepresentable {
  @inlinable public static var omitted: Self? { Stored.omitted.flatMap { try? restoring($0) } }
  @inlinable public var isOmitted: Bool { stored.isOmitted }

  @inlinable
  public mutating func write(value number: Int, to coder: inout WireCoder) {
    var stored = stored
    stored.write(value: number, to: &coder)
  }

  @inlinable
  public static func readValue(from coder: inout WireCoder) -> Self? {
    Stored.readValue(from: &coder).flatMap { coder.restore($0) }
  }

  public static func write(_ elements: [Self], field number: Int, to coder: inout WireCoder) {
    Stored.write(elements.map(\.stored), field: number, to: &coder)
  }

  public static func readElements(field number: Int, from coder: inout WireCoder) -> [Self] {
    Stored.readElements(field: number, from: &coder).compactMap { coder.restore($0) }
  }
}

extension WireRepresentable where Self: RawRepresentable, RawValue: WireValue {
  @inlinable public var stored: RawValue { rawValue }

  @inlinable
  public static func restoring(_ stored: RawValue) throws(WireError) -> Self {
    guard let value = Self(rawValue: stored) else {
      throw (stored as? UInt64).map(WireError.unknownKind) ?? .malformed("a name that is not known")
    }
    return value
  }
}

// MARK: The standard library's types

extension UInt64: WireValue {
  @inlinable public static var omitted: Self? { 0 }
  @inlinable public var isOmitted: Bool { self == 0 }

  public func write(value number: Int, to coder: inout WireCoder) { coder.writer.present(number, self) }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.uint() }
  }

  public static func write(_ elements: [Self], field number: Int, to coder: inout WireCoder) {
    coder.writer.packed(number, elements)
  }

  public static func readElements(field number: Int, from coder: inout WireCoder) -> [Self] {
    coder.readLast(number) { reader throws(WireError) in try reader.packed() } ?? []
  }
}

extension Int64: WireValue {
  @inlinable public static var omitted: Self? { 0 }
  @inlinable public var isOmitted: Bool { self == 0 }

  public func write(value number: Int, to coder: inout WireCoder) { coder.writer.present(number, self) }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.int64() }
  }
}

extension Int: WireValue {
  @inlinable public static var omitted: Self? { 0 }
  @inlinable public var isOmitted: Bool { self == 0 }

  public func write(value number: Int, to coder: inout WireCoder) { coder.writer.present(number, self) }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.int() }
  }
}

extension Bool: WireValue {
  @inlinable public static var omitted: Self? { false }
  @inlinable public var isOmitted: Bool { !self }

  public func write(value number: Int, to coder: inout WireCoder) {
    coder.writer.present(number, self ? 1 as UInt64 : 0)
  }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.bool() }
  }
}

extension String: WireValue {
  @inlinable public static var omitted: Self? { "" }
  @inlinable public var isOmitted: Bool { isEmpty }

  public func write(value number: Int, to coder: inout WireCoder) { coder.writer.present(number, self) }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.string() }
  }
}

extension UInt8: WireElement {
  public static func write(_ elements: [Self], field number: Int, to coder: inout WireCoder) {
    coder.writer.field(number, elements)
  }

  public static func readElements(field number: Int, from coder: inout WireCoder) -> [Self] {
    coder.readLast(number) { reader throws(WireError) in try reader.data() } ?? []
  }
}

/// Bytes as one value, for an optional or an array of them. Empty bytes are never written.
public struct WireBytes: WireValue {
  public var bytes: [UInt8]

  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  public func write(value number: Int, to coder: inout WireCoder) { coder.writer.field(number, bytes) }

  public static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in Self(try reader.data()) }
  }
}
