public import Cluster
public import Control
public import Raft

extension Manager {
  /// The settings of a manager, fixed for the life of the process.
  public struct Configuration: Sendable {
    /// The cluster's identity, fixed when the cluster is created.
    public var cluster: String
    public var id: NodeID
    @Indirect public var node: NodeDescription
    /// All managers in the configuration file, this one included. The log takes precedence.
    public var managers: [Peer]
    /// Whether this manager joins an existing cluster: it waits to be added, and never founds one.
    public var isJoining = false
    /// The highest feature level that this program supports. Overridden only to simulate the previous release.
    public var featureLevel = FeatureLevel.current
    public var raft: Settings
    public var control: ControlSettings
    /// The tolerance that a new cluster gets. Without one it is like a cluster that an earlier release created.
    public var initialTolerance: Tolerance?
    /// How often a node reports when nothing changes.
    public var reportInterval: Duration = .milliseconds(500)
    /// How long a request may wait for its majority.
    public var requestTimeout: Duration = .seconds(4)
    /// A snapshot is made after so many entries, or so many bytes of entries. The entries since the last one are
    /// held in memory.
    public var snapshotEntries = 10_000
    public var snapshotBytes = 4 << 20
    /// After `restAfter` without entries, this many bytes trigger a snapshot, so that an idle log frees its
    /// memory.
    public var restBytes = 256 << 10
    public var restAfter: Duration = .seconds(5)
    /// How long purges must have streamed before a leader merges its appends. Those of a single edit finish
    /// sooner, and reach the caches without delay.
    public var streamAfter: Duration = .milliseconds(200)
    /// How long a preferred leader must be available before leadership is transferred.
    public var transferAfter: Duration = .seconds(3)
    /// Whether the manager and its controllers evaluate their assertions. Tests and the simulator set it.
    public var checksAssertions = false

    public init(
      cluster: String, id: NodeID, node: NodeDescription, managers: [Peer], raft: Settings = .standard,
      control: ControlSettings = ControlSettings()
    ) {
      self.cluster = cluster
      self.id = id
      self.node = node
      self.managers = managers.sorted { $0.id < $1.id }
      self.raft = raft
      self.control = control
    }

    /// How many bytes early the first snapshot under load is taken. This staggers the managers' snapshots, so
    /// that a majority of disks is free while one is busy.
    var snapshotLead: Int { snapshotBytes / 3 * Int(id.rawValue % 3) }

    /// The membership with which this manager's log begins. One that joins learns it.
    public var foundingMembership: Membership {
      Membership(voters: isJoining ? [] : managers.map(\.id))
    }

    func manager(_ id: NodeID) -> Peer? { managers.first { $0.id == id } }
  }

  /// A manager as the others know it.
  public struct Peer: Hashable, Sendable {
    public var id: NodeID
    public var name: String
    public var zone: String

    public init(id: NodeID, name: String, zone: String) {
      self.id = id
      self.name = name
      self.zone = zone
    }
  }
}
