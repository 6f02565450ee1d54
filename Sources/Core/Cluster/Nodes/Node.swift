/// A node's description of itself, committed when it first reports and whenever it changes.
public struct NodeDescription: Hashable, Sendable {
  public var name: String
  public var zone: String
  /// The node's own address, as other nodes and its containers reach it.
  public var address: String
  /// The node's labels, sorted by name.
  public var labels: [Setting] = []
  public var operatingSystem = "linux"
  public var architecture = "x86_64"
  /// Whether the node holds the log (`manager`), in the words of Docker's `node.role`.
  public var isManager = true
  /// Total CPU, in billionths of a processor.
  public var nanoCPUs: Int64 = 0
  /// The node's total memory.
  public var memoryBytes: Int64 = 0
  /// The services that the node manages.
  public var runsContainers = false
  public var runsDatabases = false
  public var runsBalancer = false
  /// The name of the node's Varnish, if it has one.
  public var cache: String?
  /// The program's version.
  public var version = ""
  /// The public key of its ingress guard, which the leader adds from `Report.guardKey`. Empty until then, and
  /// in reports.
  public var guardKey: [UInt8] = []

  public init(name: String, zone: String, address: String) {
    self.name = name
    self.zone = zone
    self.address = address
  }

  /// A node without data. It is the preferred leader, so that losing a data zone needs no election.
  public var isWitness: Bool { !runsContainers && !runsDatabases && cache == nil }
}

/// The replicated state of a node.
public struct Node: Hashable, Sendable {
  public enum Availability: UInt64, Hashable, Sendable {
    case active = 0
    /// An operator asked to empty it.
    case drained = 1
  }

  public enum Health: UInt64, Hashable, Sendable {
    case ready = 0
    /// The node has not reported for the configured time; its tasks are replaced elsewhere.
    case lost = 1
  }

  @Indirect public var description: NodeDescription
  public var availability: Availability
  public var health: Health
  /// The labels that are set by `tercet node label`, sorted by name; nil if there are none. See `labels`.
  public var assignedLabels: [Setting]?
  /// True while the node is drained only because its machine shut down; otherwise nil.
  public var isDrainedForShutdown: Bool?
  /// True from a drain by `tercet maintain --allow-downtime` until the node is active again; otherwise nil.
  public var allowsDowntime: Bool?
  /// True from the removal of its manager until another joins under its name; otherwise nil.
  public var isRemovedManager: Bool?

  public init(
    description: NodeDescription, availability: Availability = .active, health: Health = .ready
  ) {
    self.description = description
    self.availability = availability
    self.health = health
  }

  public var name: String { description.name }
  public var zone: String { description.zone }
  /// Whether new tasks may be placed on it.
  public var takesTasks: Bool { availability == .active && isUp }
  /// Whether the node can run a container, even if it is drained.
  var isUp: Bool { health == .ready && description.runsContainers }
}
