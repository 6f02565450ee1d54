import Cluster
import Control
import HeapModule
public import Manager
public import Raft

/// Simulation: the world in which `Manager` runs under test. One seed draws everything, time is simulated, and
/// everything around the manager — network, disks, clocks, Docker, Postgres, Varnish, HAProxy — is modelled; the
/// manager itself is the one that ships.
///
/// Nothing happens between two events: a quiet world costs nothing.
public struct ClusterSimulation: Sendable {
  public internal(set) var now = Instant(nanoseconds: 1_000_000_000)
  public var machines: [Machine]
  public internal(set) var counters = Counters()
  /// How often each kind of fault befell the cluster.
  public internal(set) var faults: [String: Int] = [:]
  /// Answers to clients, by token.
  public internal(set) var calls: [UInt64: Call] = [:]
  /// The first rule that was broken.
  public private(set) var violation: Violation?
  /// Asked after every event; `violation == nil` would copy it.
  var isSound: Bool { if case .none = violation { true } else { false } }
  /// A number over everything that happened, in order: equal in two runs of one seed.
  public private(set) var traceHash: UInt64 = 0
  /// Events so far.
  public private(set) var events: UInt64 = 0
  /// The rules that count; all if empty. Not to come right counts always.
  public var watched: [Invariant] = []
  /// Whether the example stack has a global service too.
  var hasAgents = false
  /// Whether those are caches: in half of the worlds.
  var agentsAreCaches: Bool { chance.below(2, .setting) == 0 }
  /// How many tasks of it end by themselves.
  var jobs = 0
  /// Whether it has a service with a local volume.
  var hasStore = false
  /// Nil without a cron job.
  var cronSkipsRunning: Bool?
  /// Whether the machines probe the outside.
  var probesOutside = false
  /// The epoch of the database's last move that was checked against the uplinks.
  var checkedMove: UInt64 = 0
  /// Whether the scenario upgrades its database.
  var hasUpgrades = false
  /// When the world is to stand still, for whoever wants to look at it.
  public var standsStillAt = Instant.never
  /// What happened, for people; recorded only when asked for.
  public var trace: Trace?
  /// Recorded only for a comparison with real zones.
  var availability: Availability?

  /// Whether nobody wrote the scenario: what an operator's recovery loses is excused. In a file nothing is lost by it.
  var isDrawn = false
  let chance: Chance
  var network: Network
  var invariants: Invariants
  var addresses = AddressRule()
  var volumes = VolumeRule()
  var cron = CronRule()
  private var queue = Heap<Event>()
  private(set) var sequence: UInt64 = 0
  private var nextToken: UInt64 = 1

  // MARK: What is true of the world, whatever the managers think
  /// By database.
  var acknowledgedRows: [String: Acknowledged] = [:]
  var promotions: [String: UInt64] = [:]
  var lastPromotions: [String: Instant] = [:]
  /// The system identifiers that upgrades have committed, and those of them that were rolled back.
  var upgradedIdentifiers: [UInt64] = []
  var abandonedIdentifiers: [UInt64] = []
  var rowsBeforeUpgrade: Acknowledged?
  var promotionsBeforeUpgrade: UInt64?
  var fences: [String: [Int: UInt64]] = [:]
  var backups = BackupModel()
  var outage = DatabaseOutage()
  /// The highest epoch of the steps that were begun, by database and machine.
  var begunEpochs: [String: [Int: UInt64]] = [:]
  public internal(set) var lastAcknowledgedRow: UInt64 = 0
  var images: [String: ImageNature] = [:]
  /// Tasks that ended by themselves with a success.
  var finishedWork: Set<TaskID> = []
  /// Tasks that an engine started after the manager that asked for it had ended: its successor could not know.
  var orphanedStarts: Set<TaskID> = []
  /// When something last befell containers, engines or machines: they may be fewer than wanted for a while.
  var disturbedAt = Instant.origin
  /// Pages as their origin has them, by path.
  var editions: [String: UInt64] = [:]
  /// In the order they were made.
  public internal(set) var edits: [Edit] = []
  var lastKilled: [Int] = []
  /// The highest identity that a manager ever had.
  var lastIdentity: UInt64
  /// By the number of the event with which each began. Gone through in their order only.
  var flapping: [UInt64: Flapping] = [:]
  /// What `heal` makes of links again.
  var usualQualities: [LinkQuality]

  /// A page that was changed, and the purge that was asked for.
  public struct Edit: Sendable {
    public var path: String
    public var edition: UInt64
    public var token: UInt64
  }

  /// Links that are cut and healed in turn.
  struct Flapping: Hashable, Sendable {
    var from: [Int]
    var to: [Int]
    var period: Duration
    var end: Instant
    var isCut = false

    func isOf(_ one: Int, _ other: Int) -> Bool { from.contains(one) && to.contains(other) }
  }

  /// A part of the state that requests set and readers see, apart from all others.
  enum Register: Hashable, Sendable {
    /// How many tasks the example's service should have.
    case replicas
    /// Whether a node is drained, 1 if it is.
    case drained(node: String)
  }

  /// A request of a client and what came of it.
  public struct Call: Sendable {
    public var machine: Int
    public var called: Instant
    public var returned: Instant?
    public var answer: Manager.Answer?
    /// What a reader found in each register.
    var reads: [Register: Int] = [:]
    /// What the request sets, if it is one that does.
    var write: (register: Register, value: Int)?
    /// What was asked for, to be sent again; nil for a purge at the door and a read.
    var intent: Intent?
    /// The highest index that any manager had applied when it was first asked for; nil if it was asked again.
    var appliedBefore: Index?
  }

  /// A cluster of these machines; those of the last zone carry no data.
  public init(
    seed: UInt64, participants: [Scenario.Participant] = Scenario(name: "").nodes,
    control: (inout Manager.Configuration) -> Void = { _ in }
  ) {
    let chance = Chance(seed)
    self.chance = chance
    let peers = participants.enumerated().map {
      Manager.Peer(id: NodeID(UInt64($0.offset + 1)), name: $0.element.name, zone: $0.element.zone)
    }
    machines = peers.enumerated().map { place, peer in
      var node = NodeDescription(name: peer.name, zone: peer.zone, address: "10.0.0.\(peer.id.rawValue)")
      node.nanoCPUs = 8_000_000_000
      node.memoryBytes = 16 << 30
      let hasData = peer.zone != participants.last?.zone
      node.runsContainers = hasData
      node.runsDatabases = hasData
      node.runsBalancer = hasData
      node.cache = hasData ? "varnish-\(peer.name)" : nil
      var configuration = Manager.Configuration(
        cluster: "simulated", id: peer.id, node: node, managers: peers)
      // The queue of purges should be seen to get shorter in a world that lasts a minute.
      configuration.control.secondPassWithin = .seconds(1)
      // Appends should be held and joined under a light load, too.
      configuration.streamAfter = .zero
      control(&configuration)
      // Each clock begins elsewhere: nothing may compare the clocks of two machines.
      let offset = Duration.seconds(Int(chance.below(100_000, .wallClock, UInt64(place))))
      return Machine(configuration, place: place, clock: Clock(offset: offset))
    }
    lastIdentity = UInt64(participants.count)
    network = Network(machines: participants.count, chance: chance)
    invariants = Invariants(machines: machines, chance: chance)
    usualQualities = Array(repeating: .usual, count: participants.count * participants.count)
    for index in machines.indices {
      start(index)
      schedule(.observe(machine: index), after: .milliseconds(200))
    }
  }

  // MARK: Time

  struct Event: Comparable, Sendable {
    enum Kind: Sendable {
      case wake(machine: Int, number: UInt64)
      indirect case deliver(Delivery)
      case disconnected(machine: Int, from: NodeID)
      case dismissed(machine: Int, NodeID, by: NodeID)
      case stored(machine: Int, life: Int)
      indirect case finished(machine: Int, life: Int, Manager.ActionID, Action)
      indirect case told(machine: Int, life: Int, Manager.ActionID, Action, ActionResult)
      case observe(machine: Int)
      case notice(machine: Int)
      case health(machine: Int, TaskID, ContainerObservation.Health)
      case walArrives(String, from: Int, to: Int, Int)
      case flushReported(String, from: Int, to: Int, Int)
      case walFlushed(String, on: Int, life: UInt64)
      case walReplayed(String, on: Int, life: UInt64, Int)
      case guardChecks(String, on: Int)
      case workEnds(machine: Int, TaskID, succeeded: Bool)
      case flap(UInt64)
      case sample
      case powerOn(machine: Int)
      indirect case secondPass(machine: Int, life: Int, CacheAction, behind: Index)
      case lateFetch(machine: Int, cache: String, instance: Int, path: String, edition: UInt64)
    }

    var time: Instant
    var sequence: UInt64
    var kind: Kind

    static func < (left: Event, right: Event) -> Bool {
      (left.time, left.sequence) < (right.time, right.sequence)
    }

    static func == (left: Event, right: Event) -> Bool { left.sequence == right.sequence }
  }

  mutating func schedule(_ kind: Event.Kind, after delay: Duration) {
    sequence += 1
    queue.insert(Event(time: now + delay, sequence: sequence, kind: kind))
  }

  /// Lets time pass; stops early when a rule is broken.
  public mutating func run(for duration: Duration) {
    let end = now + duration
    while isGoingOn, let next = queue.min, next.time <= end { advance() }
    now = isGoingOn ? max(now, end) : now
  }

  /// Lets time pass until something is so; says whether it came to be within the limit.
  @discardableResult
  public mutating func run(within limit: Duration, until condition: (ClusterSimulation) -> Bool) -> Bool {
    let end = now + limit
    while !condition(self) {
      guard isGoingOn, let next = queue.min, next.time <= end else {
        now = isGoingOn ? max(now, end) : now
        return false
      }
      advance()
    }
    return true
  }

  /// Whether time may pass: no rule is broken, and nobody wants the world to stand still.
  var isGoingOn: Bool { isSound && now < standsStillAt }

  /// The next event.
  private mutating func advance() {
    let event = queue.removeMin()
    now = max(now, event.time)
    events += 1
    note(event)
    if now >= outage.nextCheck { checkWayOut() }
    switch event.kind {
    case .wake(let index, let number):
      guard machines[index].wakeNumber == number else { return }
      machines[index].wake = .never
      step(index, .timer)
    case .deliver(let delivery):
      deliver(delivery)
    case .disconnected(let index, let peer):
      step(index, .disconnected(peer))
    case .dismissed(let index, let id, let peer):
      // Another manager may have taken the machine over meanwhile.
      if machines[index].id == id { step(index, .dismissed(by: peer)) }
    case .stored(let index, let life):
      writeEnds(on: index, life: life)
    case .finished(let index, let life, let id, let action):
      finish(action, id, on: index, life: life)
    case .told(let index, let life, let id, let action, let result):
      tell(result, of: action, id, on: index, life: life)
    case .observe(let index):
      step(index, .wallClock(milliseconds: wallMilliseconds(of: index)))
      observe(index)
      observeNetwork(on: index)
      probeOutside(on: index)
      wakeGuards(on: index)
      schedule(.observe(machine: index), after: .milliseconds(500))
    case .notice(let index):
      machines[index].isObservationDue = false
      observe(index)
    case .health(let index, let task, let health):
      machines[index].containers.setHealth(health, of: task)
      changed(index)
    case .workEnds(let index, let task, let succeeded):
      endWork(task, succeeded: succeeded, on: index)
    case .walArrives(let database, let from, let to, let count):
      walArrives(database, from: from, to: to, count)
    case .flushReported(let database, let from, let to, let count):
      flushReported(database, from: from, to: to, count)
    case .walFlushed(let database, let index, let life):
      walFlushed(database, on: index, life: life)
    case .walReplayed(let database, let index, let life, let count):
      machines[index].databases[database]?.replay(upTo: count, life: life)
    case .guardChecks(let database, let index):
      stepGuard(of: database, on: index)
    case .flap(let number):
      flapInTurn(number)
    case .sample:
      sampleAvailability()
    case .powerOn(let index):
      powerOn(index)
    case .secondPass(let index, let life, let action, let previous):
      passAgain(action, behind: previous, on: index, life: life)
    case .lateFetch(let index, let cache, let instance, let path, let edition):
      machines[index].updateCache(cache) { $0.endFetch(path, edition: edition, instance: instance) }
    }
  }

  /// The trace: the time and kind of each event, and the size and end of each frame.
  private mutating func note(_ event: Event) {
    var bits = UInt64(bitPattern: event.time.nanoseconds) &* 31 &+ event.kind.tag
    if case .deliver(let delivery) = event.kind {
      bits ^= UInt64(delivery.from << 8 | delivery.to) << 40 ^ UInt64(delivery.frame.count) << 20
      for byte in delivery.frame.suffix(8) { bits = bits &* 0x100_0000_01b3 ^ UInt64(byte) }
    }
    traceHash = Chance.mix(traceHash ^ bits)
  }

  /// A rule is broken: the world stands still from here on.
  mutating func violate(_ invariant: Invariant, _ text: String) {
    violate(Violation(invariant: invariant, text: text, nodes: [], index: nil, term: nil))
  }

  mutating func violate(_ broken: Violation) {
    let counts = watched.isEmpty || watched.contains(broken.invariant) || broken.invariant == .convergence
    guard isSound, counts else { return }
    violation = broken
    trace?.note(now, nil, .violation(broken.description))
  }

  // MARK: Clients

  mutating func drawToken(at machine: Int) -> UInt64 {
    defer { nextToken += 1 }
    calls[nextToken] = Call(machine: machine, called: now)
    return nextToken
  }

  /// The machine that leads in the highest term.
  public var leader: Int? {
    var best: (index: Int, term: Term)?
    for index in machines.indices {
      guard machines[index].process != nil, machines[index].glance.isLeader else { continue }
      let term = machines[index].glance.term
      if best.map({ $0.term < term }) ?? true { best = (index, term) }
    }
    return best?.index
  }
}

extension ClusterSimulation.Event.Kind {
  fileprivate var tag: UInt64 {
    switch self {
    case .wake(let machine, _): 1 << 8 | UInt64(machine)
    case .deliver: 2 << 8
    case .sample: 64 << 8
    case .stored(let machine, _): 3 << 8 | UInt64(machine)
    case .finished(let machine, _, let id, _): (4 << 8 | UInt64(machine)) &+ id << 16
    case .observe(let machine): 5 << 8 | UInt64(machine)
    case .notice(let machine): 6 << 8 | UInt64(machine)
    case .health(let machine, _, _): 7 << 8 | UInt64(machine)
    case .walArrives(_, _, let to, let count): (8 << 8 | UInt64(to)) &+ UInt64(count) << 16
    case .flushReported(_, _, let to, let count): (9 << 8 | UInt64(to)) &+ UInt64(count) << 16
    case .flap(let number): 10 << 8 &+ number << 16
    case .powerOn(let machine): 11 << 8 | UInt64(machine)
    case .secondPass(let machine, _, _, _): 12 << 8 | UInt64(machine)
    case .lateFetch(let machine, _, _, _, _): 13 << 8 | UInt64(machine)
    case .walFlushed(_, let machine, let life): (14 << 8 | UInt64(machine)) &+ life << 16
    case .walReplayed(_, let machine, _, let count): (15 << 8 | UInt64(machine)) &+ UInt64(count) << 16
    case .told(let machine, _, let id, _, _): (16 << 8 | UInt64(machine)) &+ id << 16
    case .disconnected(let machine, let peer): (17 << 8 | UInt64(machine)) &+ peer.rawValue << 16
    case .dismissed(let machine, _, let peer): (19 << 8 | UInt64(machine)) &+ peer.rawValue << 16
    case .guardChecks(_, let machine): 20 << 8 | UInt64(machine)
    case .workEnds(let machine, let task, _): (18 << 8 | UInt64(machine)) &+ task.rawValue << 16
    }
  }
}
