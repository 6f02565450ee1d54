public import Cluster
public import Manager
import Raft

/// A machine: its manager, if it runs, its disk and clock, and its local services, which live on without a manager.
///
/// Binding a machine to a name or passing it to a closure copies it. Code that runs often reads `machines[index].field`.
public struct Machine: Sendable {
  @Indirect public private(set) var configuration: Manager.Configuration
  /// The ID is duplicated from the configuration, so that frequent reads do not copy the machine.
  private(set) var id: NodeID
  public let name: String
  public let zone: String
  let address: String
  /// The manager that this one replaces; nil for a founding manager.
  private(set) var predecessor: NodeID?
  /// The manager's process, or nil while no manager runs.
  var process: Process?
  /// The process generation. It rises with each start of the manager; events for an earlier one are dropped.
  var life = 0
  /// Whether the machine has power.
  var isOn = true
  /// The whole machine stands still, and its events are postponed.
  var isFrozen = false
  var postponed: [ClusterSimulation.Event] = []
  var isManagerPaused = false
  /// The manager does not run for either reason; its inputs wait in the mailbox.
  var isPaused: Bool { isManagerPaused || isFrozen }
  var mailbox: [Manager.Input] = []
  /// The manager's status after its last step; meaningless while none runs.
  var status = ManagerStatus()
  /// The removed managers that the machine's link rejects.
  var refused: [NodeID] = []
  /// The observations that the machine's drivers last reported.
  @Indirect var lastObservations = LastObservations()
  /// The manager's next wake-up, and the number of that event: events with an earlier number are obsolete.
  var wake = Instant.never
  var wakeNumber: UInt64 = 0
  var disk: Disk
  var clock: Clock
  /// A local service has changed, and the drivers will report it.
  var isObservationDue = false
  /// The number of such changes.
  var observations: UInt64 = 0
  /// Whether clients' requests, or the responses to them, are dropped.
  var isUnheard = false
  var isUnanswered = false
  public var containers = ContainerModel()
  public var cache = CacheModel()
  /// Caches in containers, by name. They share the faults of the node's own cache.
  var contained = SmallMap<String, CacheModel>()
  public var databases = SmallMap<String, DatabaseModel>()
  public var balancer = BalancerModel()
  var network = NodeNetworkModel()
  var uplink = UplinkModel()
  var ingress = IngressModel()
  @Indirect var sharing = MountHost()
  @Indirect var snapshot: MachineSnapshot? = nil
  /// The last process generation before a revert: none of its steps reaches the reverted data.
  var revertedInLife = 0
  private let anchor = Anchor()

  init(_ configuration: Manager.Configuration, place: Int, clock: Clock) {
    _configuration = Indirect(wrappedValue: configuration)
    id = configuration.id
    name = configuration.node.name
    zone = configuration.node.zone
    address = configuration.node.address
    self.clock = clock
    disk = Disk(configuration.foundingMembership, machine: place)
  }

  /// The manager has lost its disk.
  mutating func wipe() { disk.wipe(configuration.foundingMembership) }

  mutating func install(_ program: Program) { configuration.featureLevel = program.featureLevel }

  /// Another manager, with a disk of its own, is set up on this machine.
  mutating func setUp(newManager id: NodeID) {
    let own = configuration.id
    predecessor = own
    self.id = id
    configuration.id = id
    configuration.managers =
      (configuration.managers.filter { $0.id != own } + [.init(id: id, name: name, zone: zone)])
      .sorted { $0.id < $1.id }
    configuration.isJoining = true
    disk.replace(configuration.foundingMembership)
  }

  /// Whether a cache of that name exists and takes commands.
  func isReachable(cache name: String) -> Bool {
    guard cache.isReachable else { return false }
    return name == node.cache
      || contained.has(name) && containers.running.contains { $0.name == name && $0.isRunning }
  }

  func cache(named name: String) -> CacheModel? { name == node.cache ? cache : contained[name] }

  mutating func updateCache(_ name: String, _ body: (inout CacheModel) -> Void) {
    if name == node.cache { return body(&cache) }
    contained[name]?.update(body)
  }

  /// Each of the machine's caches gets a page.
  mutating func fetch(_ path: String, version: UInt64) {
    cache.fetch(path, version: version)
    for name in contained.keys { contained[name]?.fetch(path, version: version) }
  }

  var node: NodeDescription { configuration.node }
  public var manager: Manager? { process?.manager }
}

extension CacheModel {
  fileprivate mutating func update(_ body: (inout CacheModel) -> Void) { body(&self) }
}

/// A manager that runs.
struct Process: Sendable {
  @Indirect var manager: Manager
  /// The settings, as the manager last told its drivers; they end with the process.
  @Indirect var drivers = DriverSettings()
  /// HAProxy ends it soon after the process has ended.
  @Indirect var hold = HoldModel()
  /// Whether the process has heard that its machine shuts down.
  var isShuttingDown = false

  /// A part of the manager. Inlining this would copy the manager, and a method of `Machine` the machine.
  @inline(never)
  func read<Part>(_ part: (Manager) -> Part) -> Part { part(manager) }
}

/// The properties of a manager that the simulation reads after each step. They are cached because reading
/// them from the large `Manager` value copies it.
struct ManagerStatus: Sendable {
  var isLeader = false
  var term: Term = 0
  var appliedIndex: Index = 0
  /// The next deadline, by the manager's own clock.
  var nextDeadline = Instant.never
}

extension Manager {
  /// An initializer would take a copy of the manager, and so would inlining: see `Manager.anchor`.
  @inline(never)
  var status: ManagerStatus {
    ManagerStatus(
      isLeader: isLeader, term: raft.term, appliedIndex: state.appliedIndex, nextDeadline: nextDeadline)
  }
}

/// The last observations of a machine's drivers. Like the real drivers, they report only changes.
struct LastObservations: Sendable {
  /// The inner optional is nil for a service that did not answer.
  var containers: [ContainerObservation]??
  var anonymousVolumes: [AnonymousVolume]?
  var serving: BalancerObservation??
  var memoryLimitBytes: Int64?
  var cache: CacheObservation?
  var contained = SmallMap<String, CacheObservation>()
  var databases = SmallMap<String, DatabaseObservation>()
  var hold: HoldObservation?
  var volumes: [VolumeStepReport]?
  var sharedMounts: [MountObservation]?
  var ingress: IngressObservation?
  var outside: OutsideReport?
}

extension Optional where Wrapped: Equatable {
  /// Stores a value, and returns whether it differs from the one before.
  mutating func change(to value: Wrapped) -> Bool {
    if case .some(let last) = self, last == value { return false }
    self = .some(value)
    return true
  }
}
