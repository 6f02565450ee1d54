public import WireFormat

extension Stack: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, name)
    writer.repeated(2, services)
    writer.repeated(3, databases)
    writer.field(4, purger)
    writer.field(105, ingress)
    writer.repeated(30, secrets ?? [])
    writer.field(40, images)
    writer.repeated(110, certificates ?? [])
  }

  public init(from reader: inout WireReader) throws(WireError) {
    var name = ""
    var services: [Service] = []
    var databases: [DatabaseSpecification] = []
    var purger: Purger?
    var ingress: Ingress?
    var secrets: [SecretDefinition] = []
    var certificates: [CertificateSpecification] = []
    var images: StackImages?
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.string()
      case 2: services.append(try reader.record())
      case 3: databases.append(try reader.record())
      case 4: purger = try reader.record()
      case 105: ingress = try reader.record()
      case 30: secrets.append(try reader.record())
      case 40: images = try reader.record()
      case 110: certificates.append(try reader.record())
      default: throw reader.unknown(field)
      }
    }
    self.init(name: name, services: services, databases: databases, purger: purger)
    self.ingress = ingress
    self.secrets = secrets.isEmpty ? nil : secrets
    self.certificates = certificates.isEmpty ? nil : certificates
    self.images = images
  }
}
