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
    coder.field(3, nonEmpty: &builds)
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

extension BuildRecord: WireRecord {
  public static let blank = Self(image: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &image)
    coder.field(2, &ids)
    coder.field(3, &source)
    coder.field(4, &context)
    coder.field(5, &dockerfile)
    coder.field(6, &target)
    coder.field(7, sorted: &arguments)
    coder.field(8, &inlineDockerfile)
    coder.field(9, &key)
  }
}

extension BuildRecord.Source: WireRecord {
  public static let blank = Self(commit: "", isClean: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &commit)
    coder.field(2, &isClean)
  }
}
