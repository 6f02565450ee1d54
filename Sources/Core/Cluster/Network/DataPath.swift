/// A part of the path that a container's traffic takes. Each node probes its own.
public enum DataPathStep: Hashable, Comparable, Sendable {
  /// The node's resolver answers a query.
  case name
  /// HAProxy forwards a request for a service address to an address on the bridge.
  case service
  /// The address of this database leads to its primary.
  case database(String)
  /// A task address on this other node answers.
  case peer(String)
}

/// The steps that a node's probe tries. A step is listed only while its other end is known to be up, so that a
/// failure is the path's. The probe forgets the results of a step that leaves the list.
public struct DataPathTargets: Hashable, Sendable {
  /// The node's own.
  public var subnet: IPPrefix
  public var mtu: Int
  /// One address that answers is enough. For `name`, the address that the resolver must return.
  public var addresses: SortedMap<DataPathStep, [IPAddress]>

  public init(subnet: IPPrefix, mtu: Int, addresses: SortedMap<DataPathStep, [IPAddress]>) {
    self.subnet = subnet
    self.mtu = mtu
    self.addresses = addresses
  }
}

/// The results of a node's probe. A step in neither list has no verdict yet.
public struct DataPathReport: Hashable, Sendable {
  public enum Symptom: UInt64, Hashable, Sendable {
    /// No packet comes back.
    case dropped = 1
    /// Nothing listens, or a firewall rejects the packet.
    case refused = 2
    /// The connection is accepted, and closed without an answer.
    case closed = 3
    case wrongAnswer = 4
    /// The connection is accepted, and stays silent for longer than overload explains.
    case unanswered = 5
  }

  public struct Fault: Hashable, Sendable {
    public var step: DataPathStep
    public var symptom: Symptom

    public init(_ step: DataPathStep, _ symptom: Symptom) {
      self.step = step
      self.symptom = symptom
    }
  }

  /// Sorted.
  public var passed: [DataPathStep]
  /// Sorted by step.
  public var faults: [Fault]
  /// Why the probe cannot run.
  public var error: FailureText?

  public init(passed: [DataPathStep] = [], faults: [Fault] = [], error: FailureText? = nil) {
    self.passed = passed
    self.faults = faults
    self.error = error
  }
}

extension ClusterNetwork {
  /// The probe's port on the bridge.
  public static let probeDevice = "tercet-check"
  /// Each node's resolver answers this name with `probeServiceAddress`.
  public static let probeName = "probe.tercet.invalid"
  /// The port of the probe's service.
  public static let probeServicePort = 80
  /// Tasks are probed at a reserved port: their kernel answers with a reset, and the application sees nothing.
  public static let probeTaskPort = resolverPort
}

// No `AddressPool` hands out the first two addresses of its subnet.
extension IPPrefix {
  /// In a node's subnet: the address of its probe.
  public var probeAddress: IPAddress { address }
  /// In the subnet of service addresses: the one that leads to the asking node's probe.
  public var probeServiceAddress: IPAddress { gateway }
}

extension DatabaseObservation {
  /// The server is a primary that takes new connections.
  public var acceptsClients: Bool {
    primary?.isFenced == false && health == .healthy
  }
}
