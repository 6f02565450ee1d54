/// The complete desired configuration of the zone's load balancer.
public struct Balancing: Hashable, Sendable {
  public struct Server: Hashable, Sendable {
    /// A task's identity and its port, such as `3a8f_80`; or a node, whose load balancer it is.
    public var name: String
    public var address: String
    public var port: Int
    /// The server's task, or nil for a node.
    public var task: TaskID?

    public init(name: String, address: String, port: Int) {
      self.name = name
      self.address = address
      self.port = port
    }

    /// - Parameter port: the port in the container; 0 behind a service address.
    public init(task: TaskID, address: String, port: Int) {
      self.init(name: "\(task)_\(port)", address: address, port: port)
      self.task = task
    }
  }

  /// One published port, or the routes to one container port.
  public struct Frontend: Hashable, Sendable {
    /// The frontend's name, such as `example_web_8080`.
    public var name: String
    /// The port; 0 with `routes`, which share ports 80 and 443.
    public var port: Int
    /// The node's own servers.
    public var servers: [Server]
    /// The same port of the other nodes' load balancers, for as long as no server of the node's own is up.
    public var elsewhere: [Server]
    /// The only address on which it listens. The node need not have it.
    public var address: String?
    /// The port in the containers of the current revision.
    public var targetPort = 0
    /// The protocol, or nil if the stack file does not declare it.
    public var applicationProtocol: ApplicationProtocol?
    /// The servers expect a PROXY protocol header.
    public var sendsProxyProtocol = false
    /// The servers get `PURGE`, `BAN` and the like. Otherwise the load balancer answers those with 405.
    public var allowsPurges = false
    /// The stack's ingress addresses, without prefix lengths. The node need not have them.
    public var ingressAddresses: [String] = []
    /// The ingress has moved away, so HTTP connections to those addresses end after their next response.
    public var isLeavingIngress = false
    /// A cache or a router keeps more of its node's requests before they spill over.
    public var isProxy = false
    /// The load balancer answers these challenges itself.
    public var challenges: [HTTPChallenge] = []
    public var routes: [HostRoute] = []
    /// The elements of `routes` that have rules.
    public var ruledRoutes: [RuledRoutes] = []
    /// Routes in a handover that lead elsewhere on this node. Other nodes may be a step ahead or behind.
    public var standbyRoutes: [HostRoute] = []

    /// Whether the frontend is reached by host name, and has no port of its own.
    public var isRouted: Bool { !routes.isEmpty || !standbyRoutes.isEmpty }

    /// The name of a frontend that no service publishes.
    public static let challengesOnly = "tercet.challenges"

    public init(name: String, port: Int, servers: [Server], elsewhere: [Server] = []) {
      self.name = name
      self.port = port
      self.servers = servers
      self.elsewhere = elsewhere
    }
  }

  /// A chain and its key, as PEM. It prints only its name.
  public struct Certificate: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    /// The certificate's first host, so that a renewal keeps it.
    public var name: String
    /// The routed hosts that the certificate serves. No host is in two.
    public var hosts: [String]
    public var chain: [UInt8]
    public var key: [UInt8]

    public init(name: String, hosts: [String], chain: [UInt8], key: [UInt8]) {
      self.name = name
      self.hosts = hosts
      self.chain = chain
      self.key = key
    }

    public var description: String { name }
    public var customMirror: Mirror { Mirror(self, children: ["name": name]) }
  }

  /// The frontends, sorted by port.
  public var frontends: [Frontend]
  /// The routing of service addresses, or nil without a cluster network.
  @Indirect public var routing: ServiceRouting?
  /// The certificates, sorted by name. A new host has none until the leader has made its first keys.
  public var certificates: [Certificate] = []
  /// The cluster's settings of these names; nil if they are not set.
  public var accessLog: String?
  public var trustedProxies: [String]?
  /// The networks whose connections to ports 80 and 443 begin with a PROXY header.
  public var proxyProtocolFrom: [String] = []

  public init(frontends: [Frontend] = [], routing: ServiceRouting? = nil) {
    self.frontends = frontends
    self.routing = routing
  }
}
