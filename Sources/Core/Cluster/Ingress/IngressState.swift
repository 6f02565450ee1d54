public import WireFormat

/// The replicated state of a stack's ingress.
public struct IngressState: Hashable, Sendable {
  /// After a planned move, the former holder finishes its connections. The holder passes their packets on to
  /// it.
  public struct Handover: Hashable, Sendable {
    public var node: String
    /// For each address, the former holder's own address on the same link; empty if it has none.
    public var nextHops: [String]
    /// New visitors may still reach the former holder, because a provider or DNS has to follow the move.
    public var isRerouting = false

    public init(node: String, nextHops: [String]) {
      self.node = node
      self.nextHops = nextHops
    }
  }

  public var specification: Ingress
  /// Nil until a node first qualifies. A lost holder stays until another node does.
  /// Invariant: nil exactly in generation 0.
  public var holder: String?
  /// Rises with each change of holder; 0 before the first.
  /// Invariant: it changes only with the holder, so no two holders share one.
  public var generation: UInt64
  /// Invariant: there is a holder, and it is another node.
  public var handover: Handover?
  /// The node that an operator has asked for, until the leader has decided.
  /// Invariant: it is not the holder.
  public var requestedHolder: String?
  /// The addresses that were added after the first holder was named, until a probe has found them free.
  /// Without prefix lengths.
  public var unprobedAddresses: [String] = []
  /// The moves that no operator has caused, since the ingress was last steady. They damp the next one.
  public var failovers = 0
  /// When the latest attempts that count against the rate limit began, by the leaders' clocks.
  var attemptMilliseconds: [Int64] = []

  public init(specification: Ingress, holder: String? = nil, generation: UInt64 = 0) {
    self.specification = specification
    self.holder = holder
    self.generation = generation
  }
}

extension IngressState: WireRecord {
  public static let blank = Self(specification: Ingress())

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &specification)
    coder.field(2, &holder)
    coder.field(3, &generation)
    coder.field(4, &handover)
    coder.field(5, &requestedHolder)
    coder.field(10, &unprobedAddresses)
    coder.field(6, &failovers)
    coder.field(7, &attemptMilliseconds)
  }
}

extension IngressState.Handover: WireRecord {
  public static let blank = Self(node: "", nextHops: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node)
    coder.field(2, &nextHops)
    coder.field(3, &isRerouting)
  }
}
