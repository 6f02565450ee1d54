public import Cluster

/// The cluster network, in `GET /v1/status`. Property names are the JSON keys.
public struct NetworkStatus: Hashable, Codable, Sendable {
  public enum Encryption: OpenEnum {
    case preparing, on
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .preparing: "preparing", .on: "on",
    ]
  }

  public var range: String
  public var port: Int
  public var mtu: Int
  /// New tasks get addresses on it.
  public var active: Bool
  public var nodes: [Node]
  public var services: [Service]
  /// The services whose tasks `tercet network join` would replace.
  public var notJoined: [String]
  /// `preparing` while nodes make their keys; missing without encryption.
  public var encryption: Encryption?

  package init(
    range: String, port: Int, mtu: Int, active: Bool, nodes: [Node], services: [Service], notJoined: [String]
  ) {
    self.range = range
    self.port = port
    self.mtu = mtu
    self.active = active
    self.nodes = nodes
    self.services = services
    self.notJoined = notJoined
  }

  public struct Node: Hashable, Codable, Sendable {
    public var name: String
    public var subnet: String
    /// Task addresses in use.
    public var tasks: Int
    /// The nodes that answer it through the tunnel.
    public var reaches: [String]
    /// Missing while the network works there.
    public var error: String?
    /// The MTU that is in force there; missing before any is, and while the node is silent.
    public var mtu: Int?
    /// True while its tunnel is WireGuard; otherwise missing.
    public var encrypted: Bool?
    /// Missing before the cluster's first task, and for a node that is silent or runs a release without the probe.
    public var dataPath: DataPathStatus?

    package init(name: String, subnet: String, tasks: Int, reaches: [String], error: String? = nil) {
      self.name = name
      self.subnet = subnet
      self.tasks = tasks
      self.reaches = reaches
      self.error = error
    }
  }

  public struct Service: Hashable, Codable, Sendable {
    /// `stack/service`.
    public var name: String
    public var address: String

    package init(name: String, address: String) {
      self.name = name
      self.address = address
    }
  }
}
