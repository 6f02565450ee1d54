public import WireFormat

// A standing skips fields that it does not know, so that it can grow. The stored watermarks refuse them.

extension Watermark: WireRecord {
  package static let blank = Self()

  package mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &generation)
    coder.field(2, &term)
    coder.field(3, &index)
    coder.field(4, &hasVoted)
    coder.field(5, &committed)
    coder.require(max(generation, term, index, committed) < Raft.limit, "a watermark beyond any real log")
  }
}

extension Watermarks: WireRecord {
  package static let blank = Self()

  package mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &generation)
    coder.field(2, &isReverted)
    let members = coder.value(3, others.members)
    let values = coder.value(4, others.values)
    guard coder.isReading else { return }
    coder.require(members.count == values.count, "a member without its watermark")
    for (member, value) in zip(members, values) { others[member] = value }
  }
}

extension Standing: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &sender)
    coder.field(2, &length)
    coder.field(3, &receiver)
    coder.field(4, &answer)
    coder.anyOf(&revert) {
      $0.skipsUnknownFields = true
      $0.add(5, at: 1, Revert.awaitsAnswers) {
        if case .awaitsAnswers(let voters) = $0 { voters } else { nil }
      }
      $0.add(6, Revert.entriesLost) { if case .entriesLost(let index) = $0 { index } else { nil } }
      $0.add(7, Revert.catchesUp) { if case .catchesUp(let position) = $0 { position } else { nil } }
    }
    coder.skipUnknownFields()
  }
}

extension Standing.Answer: WireRecord {
  static let blank = Self()

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &last)
    coder.field(2, &voters)
    coder.field(3, &committed)
    coder.skipUnknownFields()
  }
}
