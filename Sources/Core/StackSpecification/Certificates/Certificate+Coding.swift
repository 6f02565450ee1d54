public import WireFormat

extension CertificateSpecification: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, name)
    writer.repeated(2, domains)
    writer.field(3, email)
    writer.optional(4, directory)
    writer.optional(5, authority)
    writer.field(6, dns)
    writer.field(7, keys)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(name: "", domains: [], email: "", directory: nil)
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.string()
      case 2: domains.append(try reader.string())
      case 3: email = try reader.string()
      case 4: directory = try reader.string()
      case 5: authority = try reader.string()
      case 6: dns = try reader.record()
      case 7: keys = try reader.record()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension DNSChallenge: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, provider)
    writer.repeated(2, environment)
    writer.repeated(3, secrets)
    writer.repeated(4, resolvers)
    writer.field(5, checksPropagation)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(provider: "")
    checksPropagation = false
    while let field = try reader.next() {
      switch field {
      case 1: provider = try reader.string()
      case 2: environment.append(try reader.record())
      case 3: secrets.append(try reader.record())
      case 4: resolvers.append(try reader.string())
      case 5: checksPropagation = try reader.bool()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension CertificateKeys: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, accountKey)
    writer.field(2, thumbprint)
    writer.field(3, bundle)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(accountKey: SecretContent([]), thumbprint: "", bundle: nil)
    while let field = try reader.next() {
      switch field {
      case 1: accountKey = try reader.record()
      case 2: thumbprint = try reader.string()
      case 3: bundle = try reader.record()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension CertificateBundle: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, chain)
    writer.field(2, key)
    writer.field(3, leaf)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(chain: SecretContent([]), key: SecretContent([]), leaf: .blank)
    while let field = try reader.next() {
      switch field {
      case 1: chain = try reader.record()
      case 2: key = try reader.record()
      case 3: leaf = try reader.record()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension LeafCertificate: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.repeated(1, domains)
    writer.optional(2, directory)
    writer.field(3, serial)
    writer.field(4, issuedMilliseconds)
    writer.field(5, notAfterMilliseconds)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self = .blank
    while let field = try reader.next() {
      switch field {
      case 1: domains.append(try reader.string())
      case 2: directory = try reader.string()
      case 3: serial = try reader.string()
      case 4: issuedMilliseconds = try reader.int64()
      case 5: notAfterMilliseconds = try reader.int64()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension LeafCertificate {
  fileprivate static let blank = LeafCertificate(
    domains: [], directory: nil, serial: "", issuedMilliseconds: 0, notAfterMilliseconds: 0)
}
