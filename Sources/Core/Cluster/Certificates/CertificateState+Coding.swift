public import WireFormat

extension CertificateState: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, specification)
    writer.field(2, stack)
    writer.field(3, accountKey)
    writer.optional(4, thumbprint)
    writer.field(5, leaf)
    writer.field(6, replacedAt)
    writer.field(7, order)
    writer.field(8, isRequested)
    writer.field(9, orderedMilliseconds)
    writer.field(10, resultIndex)
    writer.field(11, failures)
    writer.field(12, failedNode)
    writer.field(13, failure)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(CertificateSpecification(name: "", domains: [], email: ""), stack: "")
    while let field = try reader.next() {
      switch field {
      case 1: specification = try reader.record()
      case 2: stack = try reader.string()
      case 3: accountKey = try reader.record()
      case 4: thumbprint = try reader.string()
      case 5: leaf = try reader.record()
      case 6: replacedAt = try reader.uint()
      case 7: order = try reader.record()
      case 8: isRequested = try reader.bool()
      case 9: orderedMilliseconds = try reader.int64()
      case 10: resultIndex = try reader.uint()
      case 11: failures = try reader.int()
      case 12: failedNode = try reader.string()
      case 13: failure = try reader.string()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension CertificateState.Order: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, id)
    writer.field(2, node)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(id: 0, node: "")
    while let field = try reader.next() {
      switch field {
      case 1: id = try reader.uint()
      case 2: node = try reader.string()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension CertificateChange: WireCodable {
  public func encode(into writer: inout WireWriter) {
    switch self {
    case .renew: writer.bare(1)
    case .prepare(let keys): writer.field(2, keys)
    case .begin(let node): writer.present(3, node)
    case .issue(let order, let bundle):
      writer.record(4) {
        $0.field(1, order)
        $0.field(2, bundle)
      }
    case .fail(let order, let reason):
      writer.record(5) {
        $0.field(1, order)
        $0.field(3, reason)
      }
    }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    switch try reader.kind(of: "a change of a certificate") {
    case 1: self = try reader.bare(.renew)
    case 2: self = .prepare(try reader.record())
    case 3: self = .begin(node: try reader.string())
    case 4: self = try Self.result(reader.nested(), isIssued: true)
    case 5: self = try Self.result(reader.nested(), isIssued: false)
    case let other: throw reader.unknownKind(other)
    }
    try reader.end()
  }

  private static func result(_ reader: consuming WireReader, isIssued: Bool) throws(WireError) -> Self {
    var order: UInt64 = 0
    var bundle: CertificateBundle?
    var reason = ""
    while let field = try reader.next() {
      switch field {
      case 1: order = try reader.uint()
      case 2 where isIssued: bundle = try reader.record()
      case 3 where !isIssued: reason = try reader.string()
      default: throw reader.unknown(field)
      }
    }
    guard isIssued else { return .fail(order: order, reason: reason) }
    return .issue(order: order, try bundle.required("an issued certificate"))
  }
}

extension Intent {
  static func certificateChange(_ reader: consuming WireReader) throws(WireError) -> Intent {
    var name = ""
    var change: CertificateChange?
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.string()
      case 2: change = try reader.record()
      default: throw reader.unknown(field)
      }
    }
    return .certificate(name, try change.required("a change of a certificate"))
  }
}
