public import WireFormat

extension CertificateSpecification: WireRecord {
  public static let blank = Self(name: "", domains: [], email: "", directory: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &domains)
    coder.field(3, &email)
    coder.field(4, &directory)
    coder.field(5, &authority)
    coder.field(6, &dns)
    coder.field(7, &keys)
    isForRoute = coder.value(8, isForRoute == true) ? true : nil
  }
}

extension DNSChallenge: WireRecord {
  public static let blank = Self(provider: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &provider)
    coder.field(2, &environment)
    coder.field(3, &secrets)
    coder.field(4, &resolvers)
    coder.field(5, &checksPropagation)
  }
}

extension CertificateKeys: WireRecord {
  public static let blank = Self(accountKey: SecretContent([]), thumbprint: "", bundle: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &accountKey)
    coder.field(2, &thumbprint)
    coder.field(3, &bundle)
  }
}

extension CertificateBundle: WireRecord {
  public static let blank = Self(chain: SecretContent([]), key: SecretContent([]), leaf: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &chain)
    coder.field(2, &key)
    coder.field(3, &leaf)
  }
}

extension LeafCertificate: WireRecord {
  public static let blank = Self(
    domains: [], directory: nil, serial: "", issuedMilliseconds: 0, notAfterMilliseconds: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &domains)
    coder.field(2, &directory)
    coder.field(3, &serial)
    coder.field(4, &issuedMilliseconds)
    coder.field(5, &notAfterMilliseconds)
  }
}
