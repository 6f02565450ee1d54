/// The cases of an enumeration with payloads. Each has a number, a function that makes it, and one that takes it
/// apart:
///
///     coder.oneOf(&self, "an intent") {
///       $0.add(1, .pause)
///       $0.add(2, Self.drain) { if case .drain(let node) = $0 { node } else { nil } }
///       $0.add(3, at: 1, 2, Self.scale) { if case .scale(let name, let count) = $0 { (name, count) } else { nil } }
///     }
///
/// The case's number is that of a field. It holds an empty record, the payload, or a record with the payload's
/// parts `at` these numbers.
public struct WireCases<Choice: Equatable>: ~Copyable {
  /// Whether a newer program may add parts to a payload. Only for data that is not stored.
  public var skipsUnknownFields = false
  // Both are valid only while `WireCoder.run` lends this out, which cannot be copied to outlive that. Moving
  // large enumerations in and out instead would double the time that a heartbeat takes.
  @usableFromInline let lentCoder: UnsafeMutablePointer<WireCoder>
  @usableFromInline let value: UnsafeMutablePointer<Choice>
  @usableFromInline var isDone = false
  @usableFromInline let tag: WireTag?
  /// The number of the only case that can be read, from the tag or the next field. Nil if each must be tried.
  @usableFromInline var expected: Int?

  @inlinable
  init(_ value: UnsafeMutablePointer<Choice>, coder: UnsafeMutablePointer<WireCoder>, tag: WireTag?) {
    self.value = value
    lentCoder = coder
    self.tag = tag
  }

  @inlinable
  var coder: WireCoder {
    unsafeAddress { UnsafePointer(lentCoder) }
    nonmutating unsafeMutableAddress { lentCoder }
  }

  @inlinable
  func isCandidate(_ number: Int) -> Bool { !isDone && expected ?? number == number }

  @inlinable
  public mutating func add(_ number: Int, _ bare: Choice) {
    add(number, bare) { $0 == bare }
  }

  /// A case whose payload is not written.
  @inlinable
  public mutating func add(_ number: Int, _ bare: Choice, _ matches: (Choice) -> Bool) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      read(number) { _ in bare }
    } else if matches(value.pointee) {
      write(number) { _ in }
    }
  }

  /// `make` returns nil for a payload that is malformed.
  @inlinable
  public mutating func add<A: WireValue>(
    _ number: Int, _ make: (consuming A) -> Choice?, _ match: (Choice) -> A?
  ) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      var cursor = 0
      guard coder.find(number, from: &cursor) else { return }
      guard let payload = A.readValue(from: &coder) else { return take(nil, number) }
      take(make(consume payload), number)
    } else if var payload = match(value.pointee) {
      payload.write(value: number, to: &coder)
      isDone = true
    }
  }

  @inlinable
  public mutating func add<A: WireField>(
    _ number: Int, at a: Int, _ make: (A) -> Choice?, _ match: (Choice) -> A?
  ) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      read(number) { $0.part(a).flatMap(make) }
    } else if var part = match(value.pointee) {
      write(number) { part.write(field: a, to: &$0) }
    }
  }

  @inlinable
  public mutating func add<A: WireField, B: WireField>(
    _ number: Int, at a: Int, _ b: Int, _ make: (A, B) -> Choice?, _ match: (Choice) -> (A, B)?
  ) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      read(number) {
        guard case (let a?, let b?) = ($0.part(a) as A?, $0.part(b) as B?) else { return nil }
        return make(a, b)
      }
    } else if var parts = match(value.pointee) {
      write(number) {
        parts.0.write(field: a, to: &$0)
        parts.1.write(field: b, to: &$0)
      }
    }
  }

  @inlinable
  public mutating func add<A: WireField, B: WireField, C: WireField>(
    _ number: Int, at a: Int, _ b: Int, _ c: Int, _ make: (A, B, C) -> Choice?,
    _ match: (Choice) -> (A, B, C)?
  ) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      read(number) {
        guard case (let a?, let b?, let c?) = ($0.part(a) as A?, $0.part(b) as B?, $0.part(c) as C?) else {
          return nil
        }
        return make(a, b, c)
      }
    } else if var parts = match(value.pointee) {
      write(number) {
        parts.0.write(field: a, to: &$0)
        parts.1.write(field: b, to: &$0)
        parts.2.write(field: c, to: &$0)
      }
    }
  }

  @inlinable
  public mutating func add<A: WireField, B: WireField, C: WireField, D: WireField>(
    _ number: Int, at a: Int, _ b: Int, _ c: Int, _ d: Int, _ make: (A, B, C, D) -> Choice?,
    _ match: (Choice) -> (A, B, C, D)?
  ) {
    guard isCandidate(number) else { return }
    if coder.isReading {
      read(number) {
        let parts = ($0.part(a) as A?, $0.part(b) as B?, $0.part(c) as C?, $0.part(d) as D?)
        guard case (let a?, let b?, let c?, let d?) = parts else { return nil }
        return make(a, b, c, d)
      }
    } else if var parts = match(value.pointee) {
      write(number) {
        parts.0.write(field: a, to: &$0)
        parts.1.write(field: b, to: &$0)
        parts.2.write(field: c, to: &$0)
        parts.3.write(field: d, to: &$0)
      }
    }
  }
}

// MARK: Writing or reading one case

extension WireCases {
  @inlinable
  mutating func write(_ number: Int, _ parts: (inout WireCoder) -> Void) {
    isDone = true
    if let tag {
      tag.write(number, to: &coder)
      return parts(&coder)
    }
    let start = coder.writer.beginRecord(number)
    parts(&coder)
    coder.writer.setLength(ofRecordAt: start)
  }

  @inlinable
  mutating func read(_ number: Int, _ parts: (inout WireCoder) -> Choice?) {
    guard tag == nil else { return take(parts(&coder), number) }
    var cursor = 0
    guard coder.find(number, from: &cursor), let outer = coder.enterRecord() else { return }
    take(parts(&coder), number)
    if skipsUnknownFields { coder.skipUnknownFields() }
    coder.leaveRecord(for: outer)
  }

  @inlinable
  mutating func take(_ found: consuming Choice?, _ number: Int) {
    isDone = true
    guard let found else { return coder.lacksValue(ofKind: number) }
    value.pointee = found
  }
}

/// The field that holds a case's number, where the payload's parts are fields of the enclosing record.
public enum WireTag: Sendable {
  case signed(field: Int)
  case unsigned(field: Int)

  @usableFromInline
  func write(_ number: Int, to coder: inout WireCoder) {
    switch self {
    case .signed(let field): coder.writer.field(field, number)
    case .unsigned(let field): coder.writer.field(field, UInt64(number))
    }
  }

  @usableFromInline
  func read(from coder: inout WireCoder) -> Int {
    switch self {
    case .signed(let field): coder.value(field, 0)
    case .unsigned(let field): Int(clamping: coder.value(field, 0 as UInt64))
    }
  }
}

extension WireCoder {
  /// Exactly one of the cases, as the last part of a description. The error for none names `what`.
  @inlinable
  public mutating func oneOf<Choice>(
    _ value: inout Choice, _ what: StaticString, tag: WireTag? = nil,
    _ describe: (inout WireCases<Choice>) -> Void
  ) {
    let tagged = isReading ? tag?.read(from: &self) : nil
    let isFound = run(describe, on: &value, tag: tag, tagged: tagged)
    guard isReading else { return precondition(isFound, "the description of \(what) lacks a case") }
    checkKind(of: what, isFound: isFound, tagged: tagged)
  }

  /// At most one of the cases, among the record's other fields. Returns whether one was written or read.
  @inlinable
  @discardableResult
  public mutating func anyOf<Choice>(_ value: inout Choice, _ describe: (inout WireCases<Choice>) -> Void)
    -> Bool
  {
    run(describe, on: &value, tag: nil, tagged: nil)
  }

  /// Returns whether a case was written or read.
  @inlinable
  mutating func run<Choice>(
    _ describe: (inout WireCases<Choice>) -> Void, on value: inout Choice, tag: WireTag?, tagged: Int?
  ) -> Bool {
    let expected = tagged ?? (isReading && index == nil ? reader.pendingNumber : nil)
    if tag == nil, expected == 0 { return false }
    return withUnsafeMutablePointer(to: &self) { coder in
      withUnsafeMutablePointer(to: &value) { value in
        var cases = WireCases(value, coder: coder, tag: tag)
        cases.expected = expected
        describe(&cases)
        return cases.isDone
      }
    }
  }

  @usableFromInline
  mutating func checkKind(of what: StaticString, isFound: Bool, tagged: Int?) {
    if !isFound {
      guard let kind = tagged ?? nextUnread else { return lacks(what) }
      fail(.unknownKind(UInt64(kind.magnitude)))
    } else if tagged == nil, nextUnread != nil {
      fail(.malformed("two kinds where one belongs"))
    }
  }

  @usableFromInline
  mutating func lacksValue(ofKind number: Int) { refuse(.malformed("kind \(number) lacks a value")) }
}
