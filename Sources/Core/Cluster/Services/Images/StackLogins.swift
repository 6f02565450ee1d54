import WireFormat

/// A stack's stored logins, sorted by registry.
struct StackLogins: Hashable, Sendable {
  var logins: [RegistryLogin]
}

extension StackLogins: WireRecord {
  static let blank = Self(logins: [])

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &logins)
  }
}
