import Cluster
public import Manager
import Raft

/// A machine: its manager, if it runs, its disk and clock, and its local services, which live on without a manager.
public struct Machine: Sendable {
  @Boxed public private(set) var configuration: Manager.Configuration
  /// Beside the configuration, for whoever asks often: reading them copies no machine.
  private(set) var id: NodeID
  public let name: String
  public let zone: String
  /// The manager that was here before this one, which has to be taken in; nil for the manager of the beginning.
  private(set) var predecessor: NodeID?
  /// Nil while no manager runs.
  var process: Process?
  /// Rises with each start of the manager: what was meant for an earlier life reaches nobody.
  var life = 0
  /// Whether it has power.
  var isOn = true
  /// The manager's process is frozen; what comes waits in the mailbox.
  var isPaused = false
  var mailbox: [Manager.Input] = []
  /// How the manager was after its last step; says nothing while there is none.
  var glance = Glance()
  /// The managers that its link lets in no more.
  var refused: [NodeID] = []
  /// What its drivers have told the manager.
  var told = Told()
  /// When the world will next wake the manager, and the number of that event: an earlier one has lost its meaning.
  var wake = Instant.never
  var wakeNumber: UInt64 = 0
  var disk: Disk
  var clock: Clock
  /// Something its drivers see has changed, and they will tell.
  var isObservationDue = false
  /// How often that was so.
  var observations: UInt64 = 0
  /// What clients ask does not arrive, or what they are answered does not.
  var isUnheard = false
  var isUnanswered = false
  public var containers = ContainerModel()
  public var cache = CacheModel()
  /// Those in containers, by their names. The faults of the node's own are theirs too.
  var contained: [String: CacheModel] = [:]
  public var databases: [String: DatabaseModel] = [:]
  public var balancer = BalancerModel()
  var network = NodeNetworkModel()
  var uplink = UplinkModel()
  /// Whether its engine has created the store's volume.
  var hasVolume = false

  init(_ configuration: Manager.Configuration, place: Int, clock: Clock) {
    _configuration = Boxed(wrappedValue: configuration)
    id = configuration.id
    name = configuration.node.name
    zone = configuration.node.zone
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

  /// A cache that takes commands; nil if there is none of that name.
  func reachableCache(_ name: String) -> CacheModel? {
    guard cache.isReachable else { return nil }
    if name == node.cache { return cache }
    return containers.running.contains { $0.name == name && $0.condition == .running } ? contained[name] : nil
  }

  mutating func updateCache(_ name: String, _ body: (inout CacheModel) -> Void) {
    if name == node.cache { return body(&cache) }
    if let place = contained.index(forKey: name) { body(&contained.values[place]) }
  }

  /// Each of its caches gets a page.
  mutating func fetch(_ path: String, version: UInt64) {
    cache.fetch(path, version: version)
    for name in contained.keys { contained[name]?.fetch(path, version: version) }
  }

  var node: NodeDescription { configuration.node }
  public var manager: Manager? { process?.manager }
}

/// A manager that runs.
struct Process: Sendable {
  @Boxed var manager: Manager
  /// As the manager last told its drivers; they end with the process.
  var drivers = DriverSettings()
}

/// What the world asks of a manager after each of its steps: kept, because a manager is large, and asking it copies it.
struct Glance: Sendable {
  var isLeader = false
  var term: Term = 0
  var appliedIndex: Index = 0
  /// By the manager's own clock.
  var nextDeadline = Instant.never

  init() {}

  init(_ manager: Manager) {
    isLeader = manager.isLeader
    term = manager.raft.term
    appliedIndex = manager.state.appliedIndex
    nextDeadline = manager.nextDeadline
  }
}

/// What a machine's drivers told its manager last: like the real ones they report only what is news.
struct Told: Sendable {
  private var last: [String: Observation] = [:]

  /// Whether it is news; it counts as told then.
  mutating func isChange(_ observation: Observation, of service: String) -> Bool {
    guard last[service] != observation else { return false }
    last[service] = observation
    return true
  }
}
