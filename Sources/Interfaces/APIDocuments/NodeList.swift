package import Cluster

/// `GET /v1/nodes`: every node with its labels. Property names are the JSON keys.
public struct NodeList: Hashable, Codable, Sendable, ViewDocument {
  public var appliedIndex: UInt64
  public var answeredBy: String
  public var isCurrent: Bool
  public var unconfirmedMilliseconds: Int
  /// The feature level that all managers support.
  public var featureLevel: UInt64
  /// The nodes, sorted by name.
  public var nodes: [Node]

  public struct Node: Hashable, Codable, Sendable {
    public var name: String
    public var zone: String
    public var address: String
    public var availability: ClusterStatus.Node.Availability
    public var health: ClusterStatus.Node.Health
    public var isLeader: Bool
    public var runsContainers: Bool
    /// Tasks that are placed on it and not done.
    public var tasks: Int
    /// The labels from the node's configuration and from `tercet node label`.
    public var labels: [String: String]
    public var version: String
    /// True for a worker; missing for a manager.
    public var isWorker: Bool?
    /// The architecture, as in `node.platform.arch`, such as `x86_64`; missing from earlier releases.
    public var architecture: String?
    /// Whether the node runs databases; missing from earlier releases.
    public var runsDatabases: Bool?
    /// The programs' versions, present only in `tercet node ls --json`, which asks each node; missing if the
    /// node does not say.
    public var programs: [ProgramVersion]?
  }

  package init(
    _ state: State, leader: String?, answeredBy: String, isCurrent: Bool, unconfirmedMilliseconds: Int
  ) {
    appliedIndex = state.appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    featureLevel = state.featureLevel.rawValue
    nodes = state.nodes.values.map { node in
      Node(
        name: node.name, zone: node.zone, address: node.description.address,
        availability: node.availability == .active ? .active : .drained,
        health: node.health == .ready ? .ready : .lost, isLeader: node.name == leader,
        runsContainers: node.description.runsContainers,
        tasks: state.tasks(on: node.name).count { !$0.isDone },
        labels: Dictionary(node.labels.map { ($0.name, $0.value) }) { $1 }, version: node.description.version,
        isWorker: node.description.isManager ? nil : true, architecture: node.description.architecture,
        runsDatabases: node.description.runsDatabases)
    }
  }
}
