/// The service addresses that a node's load balancer serves. Addresses are in dotted decimal. Each route's name is
/// unique, and stable for as long as its address is.
public struct ServiceRouting: Hashable, Sendable {
  /// Another node with a load balancer.
  public struct Peer: Hashable, Sendable {
    public var name: String
    public var gateway: String
    public var isInSameZone: Bool

    public init(name: String, gateway: String, isInSameZone: Bool) {
      self.name = name
      self.gateway = gateway
      self.isInSameZone = isInSameZone
    }
  }

  /// A port on which only some of a service's tasks listen. Its traffic avoids the others while it can reach one that does.
  public struct PartialPort: Hashable, Sendable {
    /// The port number that stands for every port that has no entry of its own.
    public static let others = 0

    public var port: Int
    /// The names of this node's servers that listen on the port.
    public var servers: [String]
    /// The peers that have tasks, none of which listens on the port.
    public var closedPeers: [String]

    public init(port: Int, servers: [String], closedPeers: [String] = []) {
      self.port = port
      self.servers = servers
      self.closedPeers = closedPeers
    }
  }

  public struct ServiceRoute: Hashable, Sendable {
    public var name: String
    public var address: String
    /// The ports that are declared as HTTP; the protocol of other ports is detected.
    public var httpPorts: [Int]
    public var tcpPorts: [Int]
    /// This node's healthy tasks, named `TASK_0`, with port 0: the client chooses the port.
    public var servers: [Balancing.Server]
    /// A cache or a router keeps more of its node's requests before they spill over.
    public var isProxy = false
    /// The partial ports, sorted by port.
    public var partialPorts: [PartialPort] = []

    public init(
      name: String, address: String, httpPorts: [Int] = [], tcpPorts: [Int] = [], servers: [Balancing.Server]
    ) {
      self.name = name
      self.address = address
      self.httpPorts = httpPorts
      self.tcpPorts = tcpPorts
      self.servers = servers
    }
  }

  public struct DatabaseRoute: Hashable, Sendable {
    public var name: String
    public var address: String
    public var replicaAddress: String
    /// Every node that may hold a copy, named after the node. A failover does not change the list.
    public var servers: [Balancing.Server]
    /// The epoch rises with every step of the database.
    public var epoch: UInt64
    /// The node that gets connections; nil during a promotion.
    public var primary: String?
    /// The node that is in sync; nil if none is.
    public var secondary: String?

    public init(
      name: String, address: String, replicaAddress: String, servers: [Balancing.Server], epoch: UInt64,
      primary: String?, secondary: String?
    ) {
      self.name = name
      self.address = address
      self.replicaAddress = replicaAddress
      self.servers = servers
      self.epoch = epoch
      self.primary = primary
      self.secondary = secondary
    }
  }

  public struct PurgerRoute: Hashable, Sendable {
    public var name: String
    public var address: String
    public var stack: String

    public init(name: String, address: String, stack: String) {
      self.name = name
      self.address = address
      self.stack = stack
    }
  }

  /// The service address of the node's data path probe.
  public struct ProbeRoute: Hashable, Sendable {
    public var address: IPAddress
    /// The probe's own address on the bridge.
    public var server: IPAddress

    public init(address: IPAddress, server: IPAddress) {
      self.address = address
      self.server = server
    }
  }

  /// This node's own address on the cluster network.
  public var gateway: String
  public var peers: [Peer]
  public var services: [ServiceRoute]
  public var databases: [DatabaseRoute]
  public var purgers: [PurgerRoute]
  public var probe: ProbeRoute?
  /// Sessions and requests wait this long for a silent peer.
  public var tolerance: Tolerance

  public init(
    gateway: String, peers: [Peer] = [], services: [ServiceRoute] = [], databases: [DatabaseRoute] = [],
    purgers: [PurgerRoute] = [], probe: ProbeRoute? = nil, tolerance: Tolerance = .shortest
  ) {
    self.gateway = gateway
    self.peers = peers
    self.services = services
    self.databases = databases
    self.purgers = purgers
    self.probe = probe
    self.tolerance = tolerance
  }
}
