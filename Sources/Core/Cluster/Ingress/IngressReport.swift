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

extension IngressReport: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, stack)
    writer.field(2, generation)
    writer.field(3, isHeld)
    writer.optional(4, obstacle)
    writer.field(5, isInUse)
    writer.repeated(6, nextHops)
    writer.field(7, hasConnections)
    writer.field(8, hearsHolder)
    writer.field(9, isSettled)
    writer.field(10, lacksPrimary)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(stack: "", generation: 0)
    while let field = try reader.next() {
      switch field {
      case 1: stack = try reader.string()
      case 2: generation = try reader.uint()
      case 3: isHeld = try reader.bool()
      case 4: obstacle = try reader.string()
      case 5: isInUse = try reader.bool()
      case 6: nextHops.append(try reader.string())
      case 7: hasConnections = try reader.bool()
      case 8: hearsHolder = try reader.bool()
      case 9: isSettled = try reader.bool()
      case 10: lacksPrimary = try reader.bool()
      default: try reader.skip()
      }
    }
  }
}
