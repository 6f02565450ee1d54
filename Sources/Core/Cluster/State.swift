public import Raft

/// The replicated state after all entries up to `appliedIndex`. Managers at the same index hold equal values,
/// except that the stored wording of a refusal depends on the version that applied the entry.
///
/// `apply` is total: an invalid intent is refused with a reason, and never crashes. Controllers propose from
/// a state that may be some entries old, so every decision is checked again here against the current state.
/// A refused intent has no effect. The fields' invariants are checked by `applyAndCheck`.
public struct State: Hashable, Sendable {
  /// The cluster's identity, fixed at its bootstrap.
  public let cluster: String
  public internal(set) var appliedIndex: Index = 0
  /// The level that every manager understands.
  /// Invariant: it never falls.
  public internal(set) var featureLevel = FeatureLevel.first
  public internal(set) var settings = ClusterSettings()
  public internal(set) var managers = ManagerRoster()
  /// The number of recoveries from a lost majority. Each one reuses the indices of lost entries.
  /// Invariant: it never falls.
  public internal(set) var recoveries: UInt64 = 0
  /// Invariant: each node is stored under its name.
  public internal(set) var nodes = NodeMap()
  /// The stacks' names. Their services and databases are in the maps below.
  /// Invariant: sorted, and it lists the stack of every service, database, secret, certificate, purger,
  /// ingress and login.
  public internal(set) var stacks: [String] = []
  /// Invariant: a published port has one owner among the services, the databases and the managers, unless all
  /// its owners have it as a host port.
  public internal(set) var services = ServiceMap()
  /// Invariant: a task's service and revision are kept, and its node is known unless it is done. It is placed
  /// on a node that takes tasks and has its data, and changes only by ending.
  public internal(set) var tasks = TaskMap()
  /// The one-off tasks: see `OneOffChange`.
  /// Invariant: each has slot 0, and an ID that no task has.
  public internal(set) var oneOffs = TaskMap()
  /// One entry for each service that is a job.
  public internal(set) var jobs = JobMap()
  /// The local volumes, by name.
  /// Invariant: a volume names only known nodes, each as one home, and no epoch that it has not issued.
  public internal(set) var localVolumes = LocalVolumeMap()
  /// The volume records, which are empty from `FeatureLevel.locatesVolumes`.
  /// Invariant: a record names only known nodes, and has a service unless it is unused.
  public internal(set) var volumeRecords = SortedMap<ServiceName, VolumeRecord>()
  /// The volumes, by `stack/volume`.
  /// Invariant: each is stored under its name, and has a run or awaits a restore only if it has `backup`.
  public internal(set) var volumes = VolumeMap()
  /// The shared volumes, by source.
  /// Invariant: each is in a database of its stack, which lists its store. Exactly the mounts of those in
  /// force are shared.
  public internal(set) var sharedVolumes = SharedVolumeMap()
  /// The running or the last move of each service.
  /// Invariant: a running move's services are pinned to its `from`.
  public internal(set) var volumeMoves = SortedMap<ServiceName, VolumeMove>()
  /// The batches that run, and the last that have ended.
  public internal(set) var batches: [DataBatch] = []
  /// The stale copies, by `stepID`.
  public internal(set) var staleCopies = SortedMap<String, StaleCopy>()
  /// The held stacks, sorted: see `VolumeChange.hold`.
  public internal(set) var heldStacks: [String] = []
  /// The owners of the holds, by stack, unless the owner is `unnamed`.
  var holdOwners = SortedMap<String, HoldOwner>()
  /// The elapsed times, by `ClusterOperation.Deadline.key`.
  var elapsedTimes = SortedMap<String, Duration>()
  /// The number of the last operation of a kind and subject that succeeded, if its resource does not record that.
  var completions = SortedMap<String, UInt64>()
  /// The node of each task that an operation has stopped, until it has a successor. See `returnNodes(of:)`.
  var vacatedNodes = SortedMap<ServiceName, Vacancies>()
  /// The records, by stack, removed ones included.
  /// Invariant: a record is never removed.
  var stackRecords = SortedMap<String, StackRecord>()
  /// The reserved images, sorted. See `allReservedImages`.
  var reservedImages: [ReservedImage] = []
  /// The registry logins, by stack.
  public internal(set) var registryLogins = SortedMap<String, StackLogins>()
  /// The builds, by stack.
  var stackBuilds = SortedMap<String, StackBuilds>()
  /// The sorted hashes of the recovered keys in a rehearsal: see `recoveredKeys(in:)`.
  var recoveredHashes: [UInt64] = []
  /// Invariant: a database's epoch is above that of a removed one of its name.
  public internal(set) var databases = DatabaseMap()
  /// Invariant: a database that goes leaves an epoch above its last, which never falls.
  public internal(set) var removedDatabases = SortedMap<String, RemovedDatabase>()
  /// The former logins, oldest first.
  public internal(set) var formerLogins: [FormerLogin] = []
  /// The groups whose updates have not ended.
  public internal(set) var groups: [DeployGroup] = []
  /// The services that each stack's last deploy has updated, with their revisions from before it.
  var lastUpdates: [ServiceRevision] = []
  /// Invariant: every version that a kept revision mounts is kept.
  public internal(set) var secrets = SecretMap()
  /// The objects' labels, by kind and name, such as `network public`.
  var objectLabels = SortedMap<String, ObjectLabels>()
  /// The objects' records, by `ObjectName.key`.
  /// Invariant: a change of a service raises its version.
  var objectRecords = ObjectRecordMap()
  /// The certificates, by `stack/name`.
  public internal(set) var certificates = CertificateMap()
  var spareCertificates: [SpareCertificate] = []
  /// Invariant: the map has exactly the caches that nodes describe, and the unfinished tasks of cache
  /// services.
  public internal(set) var caches = SortedMap<String, Cache>()
  public internal(set) var purges = PurgeQueue()
  /// The purgers, by stack.
  public internal(set) var purgers = SortedMap<String, Purger>()
  /// The ingresses, by stack.
  /// Invariant: an address belongs to one ingress, and is outside the cluster network.
  public internal(set) var ingresses = IngressMap()
  /// The cluster network, or nil until an operator enables it.
  @Indirect public internal(set) var network: ClusterNetwork?
  public internal(set) var access = Access()
  @Indirect public internal(set) var clusterBackup = ClusterBackup()
  public internal(set) var history = History()
  public internal(set) var requests = RequestLedger()

  public init(cluster: String) {
    self.cluster = cluster
  }
}

extension PlanningState {
  /// The key of the image that nodes need before a task is stopped to make way for a new one; nil when none is.
  public func awaitedImage(of name: ServiceName) -> String? {
    guard services[name]?.replacement.order == .stopFirst, let service = services[name],
      let rollout = service.rollout, !rollout.isPaused,
      rollout.isMoving
        || tasks.values.contains(where: { $0.service == name && $0.revision != service.revision })
    else { return nil }
    return service.specification.template.imageKey
  }
}

extension State {
  public func tasks(of service: ServiceName) -> [DesiredTask] { tasks.of(service) }

  /// The tasks that a node should run, by identity.
  public func tasks(on node: String) -> [DesiredTask] {
    tasks.values.filter { $0.node == node }
  }

  /// The number of tasks that a service should keep running on the current nodes; 0 for a job.
  public func desiredTasks(of service: ServiceState) -> Int {
    switch service.specification.mode {
    case _ where service.isJob: 0
    case .replicated(let count): count
    case .global:
      nodes.values.count { $0.takesTasks && $0.satisfies(service.specification.placement.constraints) }
    }
  }
}

extension TaskMap {
  /// The tasks of a service, by slot, then identity.
  func of(_ service: ServiceName) -> [DesiredTask] {
    values.filter { $0.service == service }.sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
  }
}

extension Node {
  /// Whether a node fits all of a service's constraints.
  public func satisfies(_ constraints: [Constraint]) -> Bool {
    constraints.allSatisfy { constraint in
      let actual: String? =
        switch constraint.attribute {
        case .id, .hostname: name
        case .role: description.isManager ? "manager" : "worker"
        case .zone: zone
        case .operatingSystem: description.operatingSystem
        case .architecture: description.architecture
        case .label(let label): self.label(label)
        case .address: description.address
        }
      return (actual.map(constraint.matches) ?? false) == constraint.isEqual
    }
  }
}
