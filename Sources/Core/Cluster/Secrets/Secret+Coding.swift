public import WireFormat

extension StoredSecret: WireRecord {
  public static let blank = Self(SecretID(.secret, ""))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &current)
    coder.field(3, &stack)
    coder.field(4, &updatedMilliseconds)
    coder.field(5, &versions)
    coder.field(20, &isWithheld)
  }
}

extension StoredSecret.Version: WireRecord {
  public static let blank = Self(version: "", content: SecretContent([]))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &version)
    coder.field(2, &content)
    coder.field(3, &stagedMilliseconds)
    coder.field(4, &claims)
    coder.field(5, &isPending)
  }
}

extension SecretChange: WireRecord {
  public static let blank = remove(.blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of a secret") {
      $0.add(1, { .create($0, replaces: false) }) {
        if case .create(let secret, false) = $0 { secret } else { nil }
      }
      $0.add(2, { .create($0, replaces: true) }) {
        if case .create(let secret, true) = $0 { secret } else { nil }
      }
      $0.add(3, Self.stage) { if case .stage(let secret) = $0 { secret } else { nil } }
      $0.add(4, Self.remove) { if case .remove(let id) = $0 { id } else { nil } }
      $0.add(5, Self.withhold) { if case .withhold(let secret) = $0 { secret } else { nil } }
      $0.add(6, Self.withdraw) { if case .withdraw(let secret) = $0 { secret } else { nil } }
    }
  }
}
