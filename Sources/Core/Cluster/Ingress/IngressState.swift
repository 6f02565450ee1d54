public import WireFormat

/// The replicated state of a stack's ingress.
public struct IngressState: Hashable, Sendable {
  public var specification: Ingress
  /// Nil until a node first qualifies, and after the holder was forgotten.
  public var holder: String?
  /// Rises with each change of holder; 0 before the first.
  public var generation: UInt64

  public init(specification: Ingress, holder: String? = nil, generation: UInt64 = 0) {
    self.specification = specification
    self.holder = holder
    self.generation = generation
  }
}

extension IngressState: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, specification)
    writer.optional(2, holder)
    writer.field(3, generation)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(specification: Ingress())
    while let field = try reader.next() {
      switch field {
      case 1: specification = try reader.record()
      case 2: holder = try reader.string()
      case 3: generation = try reader.uint()
      default: throw reader.unknown(field)
      }
    }
  }
}
