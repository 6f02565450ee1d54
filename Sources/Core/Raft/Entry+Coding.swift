public import WireFormat

// The encoding of log contents, on disk and in messages. Field numbers are never reused.

extension Position: WireRecord {
  public static let blank = zero

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &index)
    coder.field(2, &term)
  }
}

extension NodeID: WireRepresentable {
  public var stored: UInt64 { rawValue }
  public static func restoring(_ stored: UInt64) -> Self { Self(stored) }
}

extension Entry: WireRecord {
  public static let blank = Self(position: .zero, payload: .empty)

  public mutating func describe(to coder: inout WireCoder) {
    position.describe(to: &coder)
    coder.field(3, &payload, required: "an entry's payload")
  }
}

extension Payload: WireRecord {
  public static let blank = empty

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a payload", tag: .unsigned(field: 1)) {
      $0.add(1, .empty)
      $0.add(2, at: 2, Self.command) { if case .command(let bytes) = $0 { bytes } else { nil } }
      $0.add(3, at: 3, Self.membership) {
        if case .membership(let membership) = $0 { membership } else { nil }
      }
    }
  }
}

extension Membership: WireRecord {
  public static let blank = Self(voters: [])

  public mutating func describe(to coder: inout WireCoder) {
    let lists = (coder.value(1, voters), coder.value(2, outgoing), coder.value(3, learners))
    if coder.isReading { self = Self(voters: lists.0, outgoing: lists.1, learners: lists.2) }
  }
}

extension HardState: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &term)
    // One above the id, as a field with the value 0 is not written.
    let above = coder.value(2, vote.map { $0.rawValue &+ 1 } ?? 0)
    vote = above == 0 ? nil : NodeID(above - 1)
  }
}

extension Snapshot: WireRecord {
  public static let blank = Self(position: .zero, membership: .blank, state: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &position, required: "a snapshot's position")
    coder.field(2, &membership, required: "a snapshot's membership")
    coder.field(3, &state)
  }
}
