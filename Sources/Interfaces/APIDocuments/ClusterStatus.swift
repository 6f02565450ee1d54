public import Cluster

/// `GET /v1/status`: the cluster as the answering manager knows it. Property names are the JSON keys.
public struct ClusterStatus: Hashable, Codable, Sendable, ViewDocument {
  /// The cluster's identity.
  public var cluster: String
  /// The manager that answered.
  public var answeredBy: String
  /// Whether a quorum has confirmed that this document shows every change made before the request.
  public var isCurrent: Bool
  /// Whether the manager takes part and has heard a leader since it started, even if it has no quorum now. Older
  /// managers omit it, and mean this by `isCurrent`.
  public var takesPart: Bool?
  /// The time since this state was last confirmed; near zero while a leader is heard.
  public var unconfirmedMilliseconds: Int
  /// The nodes that only other managers hear, sorted; missing if there are none. Their tasks, servers and caches are
  /// unknown to this document.
  public var unheard: [String]?
  /// The leader; missing while no leader is known: nothing can be changed until there is one.
  public var leader: Leader?
  /// Raft's term.
  public var term: UInt64
  /// Entries up to here are on a majority's disks.
  public var commitIndex: UInt64
  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  /// The managers, in the order of their identities.
  public var managers: [Manager]
  /// The ID for the next manager that joins. It has never been used.
  public var nextManagerID: UInt64?
  /// The nodes, sorted by name.
  public var nodes: [Node]
  /// The names of the stacks, sorted.
  public var stacks: [String]
  /// The services, sorted by name.
  public var services: [Service]
  /// The databases, sorted by name.
  public var databases: [DatabaseStatus]
  /// The caches, sorted by name.
  public var caches: [CacheStatus]
  /// The network's status; missing until the cluster network is enabled.
  public var network: NetworkStatus?
  /// The jobs, sorted by name. Older managers omit the key.
  public var jobs: [JobStatus]?
  /// The ingresses, sorted by stack. Older managers omit the key.
  public var ingresses: [IngressStatus]?
  /// The certificates, sorted by name. Older managers omit the key.
  public var certificates: [CertificateStatus]?
  /// The routes, sorted by host and path. Older managers omit the key.
  public var routes: [RouteStatus]?
  /// The volumes, sorted by name. Older managers omit the key.
  public var volumes: [VolumeStatus]?
  /// The shared volumes, sorted by name; missing if there are none. `volumes` lacks them.
  public var sharedVolumes: [SharedVolumeStatus]?
  /// The moves that are running; missing if there are none.
  public var moves: [MoveStatus]?
  /// The operations. Older managers omit the key.
  public var operations: [OperationStatus]?
  /// The stacks that run no tasks until their data is restored, sorted; missing if there are none.
  public var heldStacks: [String]?
  /// True while a recovery awaits `tercet cluster confirm`; otherwise missing.
  public var rehearsal: Bool?
  /// Sentences for people, the worst first; empty if the cluster is healthy.
  public var problems: [String]
  /// The same problems with their codes, each cause before its effects, and the advisory ones about slowness.
  /// Older managers omit it.
  public var problemDetails: [ProblemDetail]?
  /// The verdict for visitors; missing if no service has a route, a published port or an uptime check. Older
  /// managers omit it.
  public var visitors: VisitorStatus?
  /// The cluster's redundancy. Older managers omit the key.
  public var redundancy: Redundancy?
  /// The cluster's backup of itself; missing while that is disabled.
  public var clusterBackup: BackupStatus?
  /// The cluster's recoverability; missing for a cluster with neither stacks nor a backup. Older managers
  /// omit it.
  public var recoverability: Recoverability?

  package init(
    cluster: String, answeredBy: String, isCurrent: Bool, takesPart: Bool? = nil,
    unconfirmedMilliseconds: Int, leader: Leader? = nil, term: UInt64, commitIndex: UInt64,
    appliedIndex: UInt64, managers: [Manager], nextManagerID: UInt64? = nil, nodes: [Node], stacks: [String],
    services: [Service], databases: [DatabaseStatus], caches: [CacheStatus], network: NetworkStatus? = nil,
    problems: [String]
  ) {
    self.cluster = cluster
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.takesPart = takesPart
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.leader = leader
    self.term = term
    self.commitIndex = commitIndex
    self.appliedIndex = appliedIndex
    self.managers = managers
    self.nextManagerID = nextManagerID
    self.nodes = nodes
    self.stacks = stacks
    self.services = services
    self.databases = databases
    self.caches = caches
    self.network = network
    self.problems = problems
  }

  /// Whether the cluster has the machines to outlast the loss of one. Too few are a choice, not a problem.
  public struct Redundancy: Hashable, Codable, Sendable {
    /// The managers that vote.
    public var voters: Int
    /// The cost of losing a machine, for people; missing with three voters or more.
    public var warning: String?

    package init(voters: Int, warning: String?) {
      self.voters = voters
      self.warning = warning
    }
  }

  public struct Leader: Hashable, Codable, Sendable {
    public var name: String
    public var zone: String

    package init(name: String, zone: String) {
      self.name = name
      self.zone = zone
    }
  }

  public struct Manager: Hashable, Codable, Sendable {
    public enum Part: OpenEnum {
      case voter, learner
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .voter: "voter", .learner: "learner",
      ]
    }

    public var name: String
    public var zone: String
    /// Whether the answering manager has heard from this one within the time after which a node counts as
    /// lost.
    public var reachable: Bool
    /// The applied index, as the manager last reported it; missing before it ever did.
    public var appliedIndex: UInt64?
    /// Why a running manager does not participate, and the remedy; missing if no problem is known.
    public var diagnostic: String?
    /// The Raft ID. A replacement with a new disk gets a new one.
    public var id: UInt64?
    /// A learner does not vote.
    public var part: Part?
    /// True for a learner that has finished joining, because of two managers only one votes; otherwise missing.
    public var awaitsThirdManager: Bool?
    /// The manager's address; missing for the founding managers: see their nodes' addresses.
    public var address: String?

    package var isJoining: Bool { part == .learner && awaitsThirdManager != true }

    private enum CodingKeys: String, CodingKey {
      case name, zone, reachable, appliedIndex, id, part, awaitsThirdManager, address
      case diagnostic = "complaint"
    }

    package init(
      name: String, zone: String, reachable: Bool, appliedIndex: UInt64? = nil, diagnostic: String? = nil,
      id: UInt64? = nil, part: Part? = nil, address: String? = nil
    ) {
      self.name = name
      self.zone = zone
      self.reachable = reachable
      self.appliedIndex = appliedIndex
      self.diagnostic = diagnostic
      self.id = id
      self.part = part
      self.address = address
    }
  }

  public struct Node: Hashable, Codable, Sendable {
    public enum Availability: OpenEnum {
      case active, drained
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .active: "active", .drained: "drained",
      ]
    }

    public enum Health: OpenEnum {
      case ready, lost
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .ready: "ready", .lost: "lost",
      ]
    }

    public var name: String
    public var zone: String
    public var address: String
    public var availability: Availability
    public var health: Health
    /// The time since the node's last report arrived; missing when none has.
    public var reportAgeMilliseconds: Int?
    /// The problems that the node reports.
    public var problems: [String]
    public var version: String
    /// Whether the node's probe reaches the outside; missing without a probe or a recent report.
    public var reachesOutside: Bool?
    /// True for a worker; missing for a manager.
    public var isWorker: Bool?
    /// True if the node's manager was removed; otherwise missing.
    public var removed: Bool?

    package init(
      name: String, zone: String, address: String, availability: Availability, health: Health,
      reportAgeMilliseconds: Int? = nil, problems: [String], version: String
    ) {
      self.name = name
      self.zone = zone
      self.address = address
      self.availability = availability
      self.health = health
      self.reportAgeMilliseconds = reportAgeMilliseconds
      self.problems = problems
      self.version = version
    }
  }

  public struct Service: Hashable, Codable, Sendable {
    /// The name, as `stack/service`.
    public var name: String
    public var desired: Int
    /// Ready tasks, of any revision.
    public var serving: Int
    /// Tasks on `unheard` nodes; missing if there are none.
    public var unknown: Int?
    /// Containers that still run although their tasks were removed; missing if there are none.
    public var orphans: Int?
    /// Nothing is left to do: see `ServiceStatus.converged`.
    public var converged: Bool
    /// The last rollout; missing when the service never changed.
    public var rollout: RolloutStatus?
    /// The service's pin; missing when the service may run on any node.
    public var pin: PinStatus?

    private enum CodingKeys: String, CodingKey {
      case name, serving, unknown, orphans, converged, rollout, pin
      case desired = "wanted"
    }

    package init(
      name: String, desired: Int, serving: Int, converged: Bool, rollout: RolloutStatus? = nil,
      pin: PinStatus? = nil
    ) {
      self.name = name
      self.desired = desired
      self.serving = serving
      self.converged = converged
      self.rollout = rollout
      self.pin = pin
    }
  }
}
