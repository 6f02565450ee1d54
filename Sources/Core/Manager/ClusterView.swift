public import Cluster
public import Raft

/// One manager's view of the cluster, as shown to operators. It may be stale; a linearizable reader asks for
/// a barrier first.
public struct ClusterView: Sendable {
  /// The manager whose view this is.
  public var node: String
  public var leadership: Leadership
  public var commitIndex: Index
  /// The managers, in the order of their identities.
  public var managers: [ManagerStatus]
  public var state: State
  /// The last report of each node that has sent one, with its age; sorted by node.
  public var reports: [ReceivedReport]
  /// An older report is stale.
  public var maximumReportAge: Duration
  /// Whether the state has caught up with the cluster since the last restart, and is operable.
  public var isCurrent: Bool
  /// Whether the state has caught up, but is below the minimum feature level. The node then takes no action.
  public var awaitsUpgrade = false
  /// How long ago the state was last known to be the cluster's: near zero while a leader is heard.
  public var unconfirmedFor: Duration
  /// An upper bound on how long ago each local cache had applied all purges; missing if it never had.
  public var cacheAges = SortedMap<String, Duration>()
  /// This process has configured the node's load balancer, and it answers.
  public var isBalancing = false
  /// The view is a worker's, and shows only a part of the state.
  public var isWorker = false
  /// The size limit of one entry of the log. A worker proposes none.
  public var maximumCommandBytes = Int.max
  /// This manager's wall clock, milliseconds since 1970.
  public var wallClockMilliseconds: Int64

  public struct ManagerStatus: Hashable, Sendable {
    public var id: NodeID
    public var name: String
    public var zone: String
    /// Whether the manager was heard from within the time after which a node counts as lost.
    public var isReachable: Bool
    /// The applied index, as the manager last reported it; nil before it ever did.
    public var appliedIndex: Index?
    /// Why the manager is running but not participating, and the remedy; nil if there is no known problem.
    public var diagnostic: String?
    /// The diagnostic is about a return from an older state of its disk.
    public var isReverted: Bool
    /// Whether the manager votes; false for a learner.
    public var isVoter: Bool
    /// A learner that has finished joining, and votes once there are three managers.
    public var isSpare: Bool
    /// The manager's address, if it joined an existing cluster.
    public var address: String?

    public init(
      id: NodeID, name: String, zone: String, isReachable: Bool, appliedIndex: Index?,
      diagnostic: String? = nil, isReverted: Bool = false,
      isVoter: Bool = true, isSpare: Bool = false, address: String? = nil
    ) {
      self.id = id
      self.name = name
      self.zone = zone
      self.isReachable = isReachable
      self.appliedIndex = appliedIndex
      self.diagnostic = diagnostic
      self.isReverted = isReverted
      self.isVoter = isVoter
      self.isSpare = isSpare
      self.address = address
    }
  }

  public struct ReceivedReport: Hashable, Sendable {
    public var report: Report
    /// The time since the report was received.
    public var age: Duration

    public init(report: Report, age: Duration) {
      self.report = report
      self.age = age
    }
  }

  public init(
    node: String, leadership: Leadership, commitIndex: Index, managers: [ManagerStatus], state: State,
    reports: [ReceivedReport], maximumReportAge: Duration = .seconds(2), isCurrent: Bool,
    unconfirmedFor: Duration = .zero, wallClockMilliseconds: Int64 = 0
  ) {
    self.node = node
    self.leadership = leadership
    self.commitIndex = commitIndex
    self.managers = managers
    self.state = state
    self.reports = reports
    self.maximumReportAge = maximumReportAge
    self.isCurrent = isCurrent
    self.unconfirmedFor = unconfirmedFor
    self.wallClockMilliseconds = wallClockMilliseconds
  }
}

extension ClusterView {
  /// Whether the state follows the cluster's log, at any feature level. Revocations count from then on.
  public var hasCaughtUp: Bool { isCurrent || awaitsUpgrade }

  /// The empty view of a stopped manager.
  public static func stopped(node: String) -> ClusterView {
    ClusterView(
      node: node, leadership: Leadership(term: 0, leader: nil, isLeader: false), commitIndex: 0, managers: [],
      state: State(cluster: ""), reports: [], isCurrent: false)
  }
}
