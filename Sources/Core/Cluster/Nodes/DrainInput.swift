/// The facts that decide whether a node's drain has finished. A node takes them from its `ClusterView`, and
/// `tercet` from the progress reports of managers of any release.
public struct DrainInput: Hashable, Sendable {
  public var node: String
  public var isDrained: Bool
  /// Nil while none is known.
  public var leader: String?
  /// The managers that could lead.
  public var managers: [String]
  /// Nodes that are lost or drained.
  public var unavailableNodes: Set<String> = []
  public var services: [Service] = []
  public var databases: [Database] = []
  public var ingresses: [IngressPlacement] = []
  /// The node's containers that still run although their tasks were removed.
  public var orphans: [String] = []
  /// Those that occupy the node, even a lost one: it may be working on, and they outlast a short absence.
  public var operations: [Operation] = []
  /// See `State.servicesReturning(to:)`. None if the node is lost.
  public var returningServices: [String] = []

  public init(node: String, isDrained: Bool, leader: String?, managers: [String]) {
    self.node = node
    self.isDrained = isDrained
    self.leader = leader
    self.managers = managers
  }

  public struct Service: Hashable, Sendable {
    public var name: String
    /// On all nodes.
    public var tasks: [Task]
    public var isJob: Bool
    /// A rollout or a rollback is in progress.
    public var isUpdating: Bool
    /// It has work to do, and the drained node holds its data.
    public var isPinned: Bool

    public init(
      name: String, tasks: [Task], isJob: Bool = false, isUpdating: Bool = false, isPinned: Bool = false
    ) {
      self.name = name
      self.tasks = tasks
      self.isJob = isJob
      self.isUpdating = isUpdating
      self.isPinned = isPinned
    }
  }

  public struct Operation: Hashable, Sendable {
    public var id: String
    public var stopsServices: Bool

    public init(id: String, stopsServices: Bool) {
      self.id = id
      self.stopsServices = stopsServices
    }
  }

  public struct Task: Hashable, Sendable {
    public var slot: Int
    public var node: String
    public var hasEnded: Bool

    public init(slot: Int, node: String, hasEnded: Bool = false) {
      self.slot = slot
      self.node = node
      self.hasEnded = hasEnded
    }
  }

  public struct Database: Hashable, Sendable {
    public enum Stage: Hashable, Sendable {
      /// No node is chosen yet.
      case unplaced
      case initializing
      /// - Parameter successor: the synchronous secondary; nil if there is none, or the database is paused.
      case serving(primary: String, successor: String?)
      /// In a switchover or a failover.
      case changingPrimary(members: [String])
    }

    public var name: String
    public var stage: Stage
    /// Whether its stack file gives it a second zone.
    public var hasSecondZone: Bool

    public init(name: String, stage: Stage, hasSecondZone: Bool = true) {
      self.name = name
      self.stage = stage
      self.hasSecondZone = hasSecondZone
    }
  }
}
