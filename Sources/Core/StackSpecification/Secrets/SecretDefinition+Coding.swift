public import WireFormat

extension SecretID: WireRecord {
  public static let blank = Self(.secret, "")

  public mutating func describe(to coder: inout WireCoder) {
    kind = coder.value(1, kind == .config) ? .config : .secret
    coder.field(2, &name)
  }
}

extension SecretContent: WireRecord {
  public static let blank = Self([])

  public mutating func describe(to coder: inout WireCoder) {
    self = Self(coder.value(1, bytes))
  }
}

extension SecretDefinition: WireRecord {
  public static let blank = Self(SecretID(.secret, ""), version: "", content: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &version)
    coder.field(3, &content)
  }
}

extension SecretMount: WireRecord {
  public static let blank = Self(SecretID(.secret, ""), target: "", mode: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &version)
    coder.field(3, &target)
    coder.field(4, &user)
    coder.field(5, &group)
    coder.field(6, &mode)
  }
}
