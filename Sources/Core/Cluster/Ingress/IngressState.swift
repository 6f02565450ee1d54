public import WireFormat

/// The replicated state of a stack's ingress.
public struct IngressState: Hashable, Sendable {
  /// After a planned move, the former holder finishes its connections. The holder passes their packets on to
  /// it.
  public struct Handover: Hashable, Sendable {
    public var node: String
    /// For each address, the former holder's own address on the same link; empty if it has none.
    public var nextHops: [String]

    public init(node: String, nextHops: [String]) { (self.node, self.nextHops) = (node, nextHops) }
  }

  public var specification: Ingress
  /// Nil until a node first qualifies. A lost holder stays until another node does.
  public var holder: String?
  /// Rises with each change of holder; 0 before the first.
  public var generation: UInt64
  public var handover: Handover?
  /// The node that an operator has asked for, until the leader has decided.
  public var requestedHolder: String?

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
    writer.field(4, handover)
    writer.optional(5, requestedHolder)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(specification: Ingress())
    while let field = try reader.next() {
      switch field {
      case 1: specification = try reader.record()
      case 2: holder = try reader.string()
      case 3: generation = try reader.uint()
      case 4: handover = try reader.record()
      case 5: requestedHolder = try reader.string()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension IngressState.Handover: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, node)
    writer.repeated(2, nextHops)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(node: "", nextHops: [])
    while let field = try reader.next() {
      switch field {
      case 1: node = try reader.string()
      case 2: nextHops.append(try reader.string())
      default: throw reader.unknown(field)
      }
    }
  }
}
