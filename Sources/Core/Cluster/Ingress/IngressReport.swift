public import WireFormat

/// A node's observation of one ingress.
public struct IngressReport: Hashable, Sendable {
  public var stack: String
  /// Of the plan that the node has carried out.
  public var generation: UInt64
  /// The node is the holder in that plan, and has all addresses on their interfaces.
  public var isHeld = false
  /// Why the node could not hold it.
  public var obstacle: String?
  /// One of the addresses is the machine's own.
  public var isInUse = false
  /// See `IngressState.Handover`.
  public var nextHops: [String] = []
  /// Of a former holder.
  public var hasConnections = false
  /// The holder's guard tells this node's guard that it has the addresses.
  public var hearsHolder = false
  /// The node trusts its state enough to take the addresses.
  public var isSettled = false
  /// The node does not hear the node of one of the stack's primaries, although the leader does.
  public var lacksPrimary = false

  public init(stack: String, generation: UInt64) { (self.stack, self.generation) = (stack, generation) }
}

public struct IngressObservation: Hashable, Sendable {
  public var reports: [IngressReport]
  /// While this node holds an ingress, the managers whose guards do not answer its own.
  public var silentManagers: [String]

  public init(reports: [IngressReport] = [], silentManagers: [String] = []) {
    (self.reports, self.silentManagers) = (reports, silentManagers)
  }
}

extension IngressReport: WireRecord {
  public static let blank = Self(stack: "", generation: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &generation)
    coder.field(3, &isHeld)
    coder.field(4, &obstacle)
    coder.field(5, &isInUse)
    coder.field(6, &nextHops)
    coder.field(7, &hasConnections)
    coder.field(8, &hearsHolder)
    coder.field(9, &isSettled)
    coder.field(10, &lacksPrimary)
    coder.skipUnknownFields()
  }
}
