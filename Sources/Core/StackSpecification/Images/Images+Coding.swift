public import WireFormat

extension ImagePin: WireRecord {
  public static let blank = Self(ids: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &digest)
    coder.field(2, sorted: &ids)
    coder.field(3, &isPushed)
  }
}

extension StackImages: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &logins)
    coder.field(2, &adoptions)
  }
}

extension PinAdoption: WireRecord {
  public static let blank = Self(service: "", image: "", replacing: nil, pin: ImagePin(ids: []))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service)
    coder.field(2, &image)
    coder.field(3, &replacing)
    coder.field(4, &pin)
  }
}

extension RegistryLogin: WireRecord {
  public static let blank = Self(registry: "", username: "", secret: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &registry)
    coder.field(2, &username)
    coder.field(3, &secret)
  }
}
