public import WireFormat

/// A stack's stored logins, sorted by registry.
public struct StackLogins: Hashable, Sendable {
  var logins: [RegistryLogin]
}

extension StackLogins: WireRecord {
  public static let blank = Self(logins: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &logins)
  }
}
