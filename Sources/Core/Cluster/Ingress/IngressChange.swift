import WireFormat

/// An operator's request about a stack's ingress, or a decision of the leader.
public enum IngressChange: Hashable, Sendable {
  /// The request. The leader decides, because only it knows whether the node is fit.
  case move(to: String)
  case decline(reason: String)
  /// Names the next holder, unless the generation has changed meanwhile.
  case assign(String, after: UInt64, reason: String, handover: IngressState.Handover?)
  case endHandover(generation: UInt64)

  var isRequest: Bool { if case .move = self { true } else { false } }

  var summary: String {
    switch self {
    case .move(let node): "move to \(node)"
    case .decline(let reason): "not moved: \(reason)"
    case .assign(let node, _, let reason, _): "on \(node)" + (reason.isEmpty ? "" : "; \(reason)")
    case .endHandover: "handover ended"
    }
  }
}

extension Intent {
  static func encode(ingress stack: String, _ change: IngressChange, into writer: inout WireWriter) {
    writer.present(1, stack)
    switch change {
    case .move(let node): writer.present(2, node)
    case .decline(let reason): writer.present(3, reason)
    case .endHandover(let generation): writer.present(4, generation)
    case .assign(let node, let generation, let reason, let handover):
      writer.record(5) {
        $0.field(1, node)
        $0.field(2, generation)
        $0.field(3, reason)
        $0.field(4, handover)
      }
    }
  }

  static func ingress(reading reader: consuming WireReader) throws(WireError) -> Intent {
    guard try reader.next() == 1 else { throw .malformed("an ingress change without its stack") }
    let stack = try reader.string()
    let change: IngressChange
    switch try reader.kind(of: "an ingress change") {
    case 2: change = .move(to: try reader.string())
    case 3: change = .decline(reason: try reader.string())
    case 4: change = .endHandover(generation: try reader.uint())
    case 5: change = try ingressAssignment(reader.nested())
    case let other: throw reader.unknownKind(other)
    }
    try reader.end()
    return .ingress(stack, change)
  }

  private static func ingressAssignment(_ reader: consuming WireReader) throws(WireError) -> IngressChange {
    var (node, reason) = ("", "")
    var generation: UInt64 = 0
    var handover: IngressState.Handover?
    while let field = try reader.next() {
      switch field {
      case 1: node = try reader.string()
      case 2: generation = try reader.uint()
      case 3: reason = try reader.string()
      case 4: handover = try reader.record()
      default: throw reader.unknown(field)
      }
    }
    return .assign(node, after: generation, reason: reason, handover: handover)
  }
}
