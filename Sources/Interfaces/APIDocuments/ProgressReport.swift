/// `GET /v1/watch`: one event whenever anything in it but the index changes, and with `after=INDEX` the first one that
/// shows that entry. Property names are the JSON keys.
public struct ProgressReport: Hashable, Codable, Sendable {
  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  /// The manager that answered.
  public var answeredBy: String
  public var isCurrent: Bool
  /// The unheard nodes, as in `ClusterStatus`.
  public var unheard: [String]?
  /// The manager that leads; missing while none is known.
  public var leader: String?
  /// The managers that could lead; missing unless one of them waits for a third.
  public var possibleLeaders: [String]?
  /// The services, sorted by name.
  public var services: [ServiceStatus]
  /// The databases, sorted by name.
  public var databases: [DatabaseStatus]
  /// The caches, sorted by name.
  public var caches: [CacheStatus]
  /// The stacks in which a replaced cache behind a purger still runs, sorted; missing if there are none.
  public var stacksStoppingCaches: [String]?
  /// Nodes that count as lost, sorted.
  public var lostNodes: [String]
  /// Nodes whose tasks are moving away, sorted.
  public var drainedNodes: [String]
  /// Removed databases whose directory a reachable node has not renamed yet, sorted by name. Older managers omit it.
  public var removals: [Removal]?
  /// By drained node, the containers that still run although their tasks were removed. Missing if there are
  /// none; older managers omit it.
  public var orphans: [String: [String]]?
  /// The containers that still run on any node although their tasks were removed, sorted. Missing if there are none;
  /// older managers omit it.
  public var leavingContainers: [OrphanStatus]?
  /// The ingresses, sorted by stack; missing if there are none.
  public var ingresses: [IngressStatus]?
  /// The certificates, sorted by name, without the times of their next orders. Missing if there are none.
  public var certificates: [CertificateStatus]?
  /// The routes, sorted by host and path; missing if there are none.
  public var routes: [RouteStatus]?
  /// The volumes with `x-backup`, sorted by name; missing if there are none.
  public var volumes: [VolumeStatus]?
  /// The shared volumes, sorted by name; missing if there are none. The report of one stack has those that
  /// the stack declares or mounts.
  public var sharedVolumes: [SharedVolumeStatus]?
  /// The cluster's backup of itself; missing in the report of one stack. Its `repository` is empty while it is disabled.
  public var clusterBackup: BackupStatus?
  /// The batches that run, and the last that have ended; missing if there are none, and in the report of one
  /// stack.
  public var batches: [BatchStatus]?
  /// The running or the last move of each service; missing if there are none.
  public var moves: [MoveStatus]?
  /// The operations; missing in the report on one stack. Older managers omit it.
  public var operations: [OperationStatus]?
  /// By drained node, the stopped services that may return to it; missing if there are none.
  public var returningServices: [String: [String]]?

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool, leader: String? = nil,
    services: [ServiceStatus], databases: [DatabaseStatus], caches: [CacheStatus], lostNodes: [String],
    drainedNodes: [String], removals: [Removal]? = nil
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.leader = leader
    self.services = services
    self.databases = databases
    self.caches = caches
    self.lostNodes = lostNodes
    self.drainedNodes = drainedNodes
    self.removals = removals
  }

  public struct Removal: Hashable, Codable, Sendable {
    public var database: String
    /// The reachable nodes that still have the data in place, sorted.
    public var nodes: [String]

    package init(database: String, nodes: [String]) {
      self.database = database
      self.nodes = nodes
    }
  }

  /// The name of the event on the stream.
  package static let eventName = "progress"
}
