/// One node's complete configuration of the cluster network: routes, packet filter and names.
public struct NetworkPlan: Hashable, Sendable {
  /// A node on the network.
  public struct Host: Hashable, Sendable {
    public var name: String
    /// The address outside the cluster network.
    public var address: String
    public var subnet: IPPrefix
    public var publicKey: WireGuardKey?
  }

  /// The tunnels between the nodes; changes rarely.
  public struct Topology: Hashable, Sendable {
    public var settings: NetworkSettings
    public var range: IPPrefix
    public var serviceRange: IPPrefix
    public var local: Host
    public var peers: [Host]
    public var encryption = ClusterNetwork.Encryption.off
    /// The addresses of the nodes without a subnet, such as a witness.
    public var otherNodes: [String] = []
  }

  public struct ServiceAddress: Hashable, Sendable {
    public var address: IPAddress
    /// The node's containers that may use it.
    public var clients: [IPAddress]
    /// The tasks that get the address's UDP traffic.
    public var datagramTargets: [IPAddress]
    /// The port check. Nil for a database or a purger, whose address takes clients at any time, and for a
    /// service with tasks that have yet to join the network.
    public var portCheck: PortCheck?
  }

  /// The tasks that decide whether a TCP port of a service address is open.
  public struct PortCheck: Hashable, Sendable {
    /// The targets that the load balancer prefers, the likeliest to listen first. Without any, all ports are
    /// closed.
    public var targets: [IPAddress]
    /// No target is known to be healthy, so a port is closed unless a task answers.
    public var refusesSilence: Bool
  }

  /// A TCP port of a service address.
  public struct ServicePort: Hashable, Sendable {
    public var address: IPAddress
    public var port: Int

    public init(address: IPAddress, port: Int) {
      self.address = address
      self.port = port
    }
  }

  /// A UDP port that every node publishes.
  public struct DatagramPort: Hashable, Sendable {
    public struct Target: Hashable, Sendable {
      public var address: IPAddress
      public var port: Int
    }

    public var published: Int
    public var targets: [Target]
    /// The address, or nil for all of the node's addresses.
    public var address: IPAddress?
  }

  /// The port of a database with a `ClientScope`. Its server cannot tell a container on another node from that node, so
  /// the container's own node decides.
  public struct DatabaseGate: Hashable, Sendable {
    public var port: Int
    /// The node's containers that may connect.
    public var clients: [IPAddress]
  }

  /// The names that some of the node's containers see.
  public struct NameView: Hashable, Sendable {
    public var clients: [IPAddress]
    /// The addresses, by name in lower case. A name without addresses exists, and is not looked up outside.
    public var records: SortedMap<String, [IPAddress]>
    /// The names of tasks' addresses, for reverse look-ups.
    public var pointers = SortedMap<IPAddress, String>()
  }

  @Indirect public var topology: Topology
  /// The node's attached tasks, draining ones included.
  public var tasks: [TaskID]
  /// For each stack network with a member on this node, the addresses of all its members.
  public var segments: [[IPAddress]]
  public var services: [ServiceAddress]
  public var datagramPorts: [DatagramPort]
  public var views: [NameView]
  /// Containers with name servers of their own (`dns:`), which answer all other names.
  public var clientsWithNameServers: [IPAddress]
  /// Containers without a way out: they reach their networks' members, and resolve only their names.
  public var isolatedClients: [IPAddress]
  /// The ports of all databases. The node passes them on from its gateway to its servers.
  public var databasePorts: [Int]
  public var databaseGates: [DatabaseGate]
  /// The value of `State.confinesTraffic`.
  public var confinesTraffic: Bool
  /// Containers connect only to each other and to the nodes. In a rehearsal they hold the secrets of a live site.
  public var blocksOutside = false
  /// Only some tasks listen on these ports, so a `PortCheck` might ask the wrong one. They count as open.
  public var partialPorts: [ServicePort] = []

  public var isEncrypted: Bool { topology.encryption == .on }
}

/// A container's interface on the cluster network.
public struct TaskInterface: Hashable, Sendable {
  public var address: IPAddress
  public var subnet: IPPrefix
  public var mtu: Int
  /// Whether the attachment is transitional: see `NetworkAttachment.isTransitional`.
  public var isTransitional: Bool

  public init(address: IPAddress, subnet: IPPrefix, mtu: Int, isTransitional: Bool = false) {
    self.address = address
    self.subnet = subnet
    self.mtu = mtu
    self.isTransitional = isTransitional
  }
}

/// An observation of the network driver.
public enum NetworkObservation: Hashable, Sendable {
  /// The peers that answer through the tunnel, under these settings.
  case reached([String], NetworkSettings)
  /// The result of an inspection of the kernel's state. One with faults is repeated until they are gone.
  case host([HostFault])
  /// The faults of the links to other nodes. Each has the other node as its subject.
  case links([Problem])
  /// The node is ready for WireGuard.
  case publicKey(WireGuardKey)
  /// The result of the data path probe, or nil while there is nothing to probe.
  case dataPath(DataPathReport?)
}

/// A node's part of the cluster network, in its report.
public struct NetworkReport: Hashable, Sendable {
  /// The settings that are in force on the node; nil before any are.
  public var settings: NetworkSettings?
  /// The peers that answer through the tunnel.
  public var reached: [String] = []
  /// Attachments without a task or a container.
  public var unused: [TaskID] = []
  /// Why the network does not work here, with the remedy.
  public var error: FailureText?
  public var publicKey: WireGuardKey?
  /// The node's tunnel is WireGuard.
  public var isEncrypted = false
  /// The result of the data path probe. Nil before the cluster's first task, and in a release without the
  /// probe.
  public var dataPath: DataPathReport?

  public init() {}
}
