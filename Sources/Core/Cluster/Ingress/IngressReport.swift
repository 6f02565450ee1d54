public import WireFormat

/// A node's observation of one ingress.
public struct IngressReport: Hashable, Sendable {
  /// An address for which another machine answers on the link.
  public struct Conflict: Hashable, Sendable {
    /// Without a prefix length.
    public var address: String
    public var hardwareAddress: [UInt8]

    public init(address: String, hardwareAddress: [UInt8]) {
      self.address = address
      self.hardwareAddress = hardwareAddress
    }
  }

  public var stack: String
  /// Of the plan that the node has carried out.
  public var generation: UInt64
  /// The node is the holder in that plan, and has all addresses on their interfaces.
  public var isHeld = false
  /// Why the node could not hold it.
  public var obstacle: String?
  /// One of the addresses is the machine's own. Before the first holder also: its probe has not found it free.
  public var isInUse = false
  /// Those of `IngressPlan.Entry.unprobed` for which no other machine answers, without prefix lengths.
  public var freeAddresses: [String] = []
  public var conflicts: [Conflict] = []
  /// See `IngressState.Handover`.
  public var nextHops: [String] = []
  /// Of a former holder.
  public var hasConnections = false
  /// The holder's guard tells this node's guard that it has the addresses.
  public var hearsHolder = false
  /// The node trusts its state enough to take the addresses.
  public var isSettled = false

  public init(stack: String, generation: UInt64) {
    self.stack = stack
    self.generation = generation
  }
}

public struct IngressObservation: Hashable, Sendable {
  public var reports: [IngressReport]
  /// While this node holds an ingress, the managers whose guards do not answer its own.
  public var silentManagers: [String]
  /// See `NodeDescription.guardKey`.
  public var guardKey: [UInt8] = []

  public init(reports: [IngressReport] = [], silentManagers: [String] = []) {
    self.reports = reports
    self.silentManagers = silentManagers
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
    // Field 10 was used by a release.
    coder.field(11, &freeAddresses)
    coder.field(12, &conflicts)
    coder.skipUnknownFields()
  }
}

extension IngressReport.Conflict: WireRecord {
  public static let blank = Self(address: "", hardwareAddress: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &address)
    coder.field(2, &hardwareAddress)
    coder.skipUnknownFields()
  }
}
