/// The last value of a field and its bytes, so that a field which seldom changes is not coded again.
///
/// A value that equals the last one is written as that one was, even if it spells a text with other Unicode scalars.
public struct WireMemo<Value: Equatable & Sendable>: Sendable {
  @usableFromInline var value: Value?
  @usableFromInline var span = WireSpan()

  @inlinable public init() {}
}

/// The bytes that a part of a description wrote, or read in the first pass.
@usableFromInline
struct WireSpan: Sendable {
  /// A reader is one tag ahead, so its bytes lack the field's first tag, and end with the next field's.
  var bytes: [UInt8] = []
  /// The reader's pending tags before and after. Both are 0 for written bytes.
  var tags = (before: 0, after: 0)

  @usableFromInline init() {}
}

extension WireCoder {
  /// The same as `field` without the memo.
  @inlinable
  public mutating func field<Value: WireField>(
    _ number: Int, _ value: inout Value, memo: inout WireMemo<Value>
  ) {
    field(number, &value, memo: &memo) { $0.field(number, &$1) }
  }

  /// Runs the field's description, unless the memo has its result.
  ///
  /// - Parameter describe: the same for each use of the memo. Its result must depend only on the value when it
  ///   writes, and only on the bytes when it reads.
  @inlinable
  public mutating func field<Value>(
    _ number: Int, _ value: inout Value, memo: inout WireMemo<Value>,
    _ describe: (inout WireCoder, inout Value) -> Void
  ) {
    guard isReading else {
      if let last = memo.value, last == value, write(memo.span) { return }
      memo.value = value
      let start = writer.count
      describe(&self, &value)
      return keepWritten(from: start, in: &memo.span)
    }
    guard index == nil, reader.pendingNumber == number else { return describe(&self, &value) }
    if let last = memo.value, reader.skip(memo.span) {
      value = last
      return
    }
    let start = reader.position
    let tag = reader.pending
    describe(&self, &value)
    if keepRead(from: start, after: tag, in: &memo.span) { memo.value = value }
  }

  /// False if the span was read: that lacks a tag.
  @usableFromInline
  mutating func write(_ span: borrowing WireSpan) -> Bool {
    guard span.tags.before == 0 else { return false }
    if !span.bytes.isEmpty { writer.append(span.bytes) }
    return true
  }

  @usableFromInline
  mutating func keepWritten(from start: Int, in span: inout WireSpan) {
    writer.copy(from: start, into: &span.bytes)
    span.tags = (0, 0)
  }

  /// False after an error.
  @usableFromInline
  mutating func keepRead(from start: Int, after tag: Int, in span: inout WireSpan) -> Bool {
    guard readsAhead else { return false }
    reader.copy(from: start, into: &span.bytes)
    span.tags = (tag, reader.pending)
    return true
  }
}
