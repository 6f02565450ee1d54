/// One node's part in all ingresses. A plan without entries removes everything from the node.
public struct IngressPlan: Hashable, Sendable {
  /// The UDP port at which the nodes' guards answer each other: see `IngressFence`.
  public static let guardPort = 7444
  /// The length of an X25519 public key.
  public static let guardKeyBytes = 32

  public enum Role: Hashable, Sendable {
    case standby
    case holder
    /// The node keeps the addresses for its open connections, and does not answer for them on the link.
    case formerHolder
  }

  public struct Entry: Hashable, Sendable {
    public var stack: String
    public var specification: Ingress
    public var generation: UInt64
    public var role: Role
    /// Whether the node may take the addresses. False while the node's state may be stale: a holder then
    /// keeps the addresses that it has, and adds none. A former holder takes them again only while visitors
    /// may be routed to it.
    public var mayTake: Bool
    /// The next hops for a holder during a handover: see `IngressState.Handover`.
    public var nextHops: [String]
    /// The addresses that the node probes, and must not take.
    public var unprobed: [IPPrefix]

    /// The addresses that a holder has.
    public var addresses: [IPPrefix] { specification.interfaceAddresses.filter { !unprobed.contains($0) } }
  }

  public struct Peer: Hashable, Sendable {
    public var name: String
    public var address: String
    public var isManager: Bool
    /// The peer's guard key: see `NodeDescription.guardKey`.
    public var guardKey: [UInt8]

    public init(name: String, address: String, isManager: Bool, guardKey: [UInt8] = []) {
      self.name = name
      self.address = address
      self.isManager = isManager
      self.guardKey = guardKey
    }
  }

  public var cluster: String
  public var node: String
  /// All nodes, this one included.
  public var peers: [Peer]
  public var entries: [Entry]

  /// Whether the node's guard keeps an address without asking another.
  public var holdsAlone: Bool {
    entries.contains { $0.role == .holder } && !peers.contains { $0.isManager && $0.name != node }
  }

  /// - Parameter votesAlone: no other manager can move an ingress, so the guard needs no answer from them.
  public init(for node: String, in state: some PlanningState, mayTake: Bool, votesAlone: Bool = false) {
    cluster = state.cluster
    self.node = node
    entries = state.ingresses.map { stack, ingress in
      let role: Role =
        ingress.holder == node ? .holder : ingress.handover?.node == node ? .formerHolder : .standby
      let unprobed = ingress.addressesToProbe
      let probes = !unprobed.isEmpty && (role != .standby || state.mayHold(node, ingressOf: stack))
      return Entry(
        stack: stack, specification: ingress.specification, generation: ingress.generation, role: role,
        mayTake: mayTake
          && (role == .holder || role == .formerHolder && ingress.handover?.isRerouting == true),
        nextHops: role == .holder ? ingress.handover?.nextHops ?? [] : [],
        unprobed: probes ? unprobed : [])
    }
    let nodes = state.ingresses.isEmpty ? [] : state.nodes.values
    peers = nodes.filter { !state.isRemovedNode($0.name) }.map {
      Peer(
        name: $0.name, address: $0.description.address,
        isManager: $0.description.isManager && (!votesAlone || $0.name == node),
        guardKey: $0.description.guardKey)
    }
  }
}

extension ResourceID {
  public static let ingress = Self(kind: Kind("ingress", failure: .ingressFailed), name: nil)
}
