public import WireFormat

extension ServiceName: WireRecord {
  public static let blank = Self(stack: "", service: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &service)
  }
}

extension Setting: WireRecord {
  public static let blank = Self("", "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &value)
  }
}
