import Cluster
import Control
public import Manager
public import Raft

/// Simulation: runs the production `Manager` deterministically from one seed, in simulated time. Everything
/// around the manager is modelled: network, disks, clocks, Docker, Postgres, Varnish and HAProxy.
///
/// Time jumps from one event to the next, so an idle simulation costs nothing.
public struct ClusterSimulation: Sendable {
  public internal(set) var now = Instant(nanoseconds: 1_000_000_000)
  public var machines: [Machine]
  public internal(set) var counters = Counters()
  /// How often each kind of fault was injected.
  public internal(set) var faults: [String: Int] = [:]
  /// Answers to clients, by token.
  public internal(set) var calls: [UInt64: Call] = [:]
  /// The first invariant violation.
  public private(set) var violation: Violation?
  /// This is read after every event; `violation == nil` would copy the violation.
  var isSound: Bool { if case .none = violation { true } else { false } }
  /// A hash of all events in order: equal in two runs of one seed.
  public private(set) var traceHash: UInt64 = 0
  /// The number of events so far.
  public private(set) var events: UInt64 = 0
  /// The invariants to check; all if empty. Convergence is always checked.
  public var watched: [Invariant] = []
  /// Whether the example stack has a global service too.
  var hasAgents = false
  /// Whether the agents are caches behind a purger, which cannot be flushed.
  var hasPurger = false
  /// Whether the agents have the label of caches: true for half of the seeds without a purger.
  var agentsAreCaches: Bool { !hasPurger && chance.below(2, .setting) == 0 }
  /// The number of run-to-completion tasks in the example stack.
  var jobs = 0
  /// Whether the example stack has a service with a local volume.
  var hasStore = false
  /// Whether the cron job skips a due time while it runs; nil without a cron job.
  var cronSkipsRunning: Bool?
  /// Whether the machines probe the outside.
  var probesOutside = false
  /// The epoch of each database's last move that was checked against the uplinks.
  var checkedMoves = SmallMap<String, UInt64>()
  /// The site's databases, the example's first.
  var databaseNames = [ExampleStack.database]
  @Indirect var site = SiteRule()
  var harm = HarmRule()
  var lifecycle = LifecycleRule()
  @Indirect var plans = PlanRule()
  var excused = ExcuseTally()
  var sessions: [Session] = []
  var tolerances = ToleranceHistory()
  /// Whether `web` has the health check of the Plone example.
  var hasPloneCheck = false
  /// Whether the example stack has an ingress by now.
  var hasIngress = false
  var ingress = IngressRule()
  /// Whether the ingress belongs to a proxy in a stack of its own.
  var hasProxy = false
  var provider: ProviderModel?
  /// Whether the scenario upgrades its database.
  var hasUpgrades = false
  /// Whether a node is drained in the newest state. Drains are checked only then.
  var checksDrains = false
  /// The time at which the simulation stops, so that its state can be inspected.
  public var standsStillAt = Instant.never
  /// A readable record of events; nil unless requested.
  public var trace: Trace?
  /// The availability is recorded only for a comparison with real zones.
  var availability: Availability?

  /// Whether the scenario was generated. If so, commits lost by an operator's recovery are excused; in a
  /// scenario file they are not.
  var isDrawn = false
  let chance: Chance
  var network: Network
  var invariants: Invariants
  var addresses = AddressRule()
  var volumes = VolumeModel()
  @Indirect var sharing = SharingModel()
  /// The model of anonymous volumes, or nil unless the images declare a `VOLUME`.
  var anonymous: AnonymousVolumeModel?
  /// Whether the anonymous volumes are disposable: see `AnonymousVolumeKind.disposable`.
  var hasDisposableVolumes = false
  var cron = CronRule()
  var statusRule = StatusRule()
  /// The issuer's model, or nil unless a stack has a certificate.
  var issuer: IssuerModel?
  /// The job's model, or nil without a job on events.
  var eventJob: EventJobModel?
  /// The commands' model, or nil unless the replicated service has commands around its updates.
  var updateCommands: UpdateCommandModel?
  var groups = GroupModel()
  var latePorts: LatePortModel?
  private var queue = EventQueue<Event>()
  /// The number of events scheduled so far.
  var sequence: UInt64 { queue.added }
  private var nextToken: UInt64 = 1

  // MARK: Ground truth, independent of the managers' state
  /// The acknowledged rows, by database.
  var acknowledgedRows = SmallMap<String, Acknowledged>()
  var losses = LossLedgers()
  var promotions: [String: [DataLine: UInt64]] = [:]
  var lastPromotions: [String: Instant] = [:]
  var fences: [String: [Int: UInt64]] = [:]
  var backups = BackupModel()
  var exports = ExportModel()
  var operations = OperationLedger()
  var desk = OperatorDesk()
  var outage = DatabaseOutage()
  /// The highest epoch of the steps that were begun, by database and machine.
  var begunEpochs: [String: [Int: UInt64]] = [:]
  public internal(set) var lastAcknowledgedRow: UInt64 = 0
  var images: [String: ImageNature] = [:]
  /// Tasks that ended by themselves with a success.
  var finishedWork: Set<TaskID> = []
  var work = WorkLedger()
  /// Tasks that an engine started after the manager that asked for it had ended: its successor could not know.
  var orphanedStarts: Set<TaskID> = []
  /// The time of the last container, engine or machine fault: fewer containers than desired may run for a
  /// while after it.
  var disturbedAt = Instant.origin
  /// Pages as their origin has them, by path.
  var editions: [String: UInt64] = [:]
  /// The edits, in the order they were made.
  public internal(set) var edits: [Edit] = []
  /// The nodes that a client has asked to forget.
  var forgottenNodes: Set<String> = []
  /// The nodes that have drained themselves for a shutdown.
  var shutDownNodes: Set<String> = []
  /// The recovery's ledger, or nil unless an operator has recovered the cluster from one manager.
  var recovery: RecoveryLedger?
  /// The end of `Excuse.unheardNode`.
  var dataNodesHeardFrom = Instant.origin
  var dataNodeUnheardAt = Instant.origin
  /// When the log began each database's present switchover.
  var switchovers = SmallMap<String, Instant>()
  var lastKilled: [Int] = []
  /// The highest identity that a manager ever had.
  var lastIdentity: UInt64
  /// The flapping links, keyed by the sequence number at which each began. Iterate only in key order, for
  /// determinism.
  var flapping: [UInt64: Flapping] = [:]
  /// The link qualities that `heal` restores.
  var usualQualities: [LinkQuality]

  /// A page that was changed, and the purge that was asked for.
  public struct Edit: Sendable {
    public var path: String
    public var edition: UInt64
    public var token: UInt64
    /// The way in which the edit is purged; nil for the purge of its address.
    var way: PurgeWay?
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

  /// An independent part of the state that requests write and readers observe.
  enum Register: Hashable, Sendable {
    /// How many tasks the example's service should have.
    case replicas
    /// Whether a node is drained, 1 if it is.
    case drained(node: String)
  }

  /// A client's request and its result.
  public struct Call: Sendable {
    public var machine: Int
    public var called: Instant
    public var returned: Instant?
    public var answer: Manager.Answer?
    /// The value that a read found in each register.
    var reads: [Register: Int] = [:]
    /// The register that the request writes, if any, and the value.
    var write: (register: Register, value: Int)?
    /// The intent, kept for resending; nil for a read and for a purge at the zone endpoint.
    var intent: Intent?
    /// The call's author; nil for an admin.
    var origin: String?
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
      // Exercises the batching of appends under a light load too.
      configuration.streamAfter = .zero
      configuration.checksAssertions = true
      control(&configuration)
      // Each clock has a different origin, to expose any comparison of two machines' clocks.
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

  enum Event: Sendable {
    case wake(machine: Int, number: UInt64)
    case deliver(Delivery)
    case disconnected(machine: Int, from: NodeID)
    case dismissed(machine: Int, NodeID, by: NodeID)
    case stored(machine: Int, life: Int)
    indirect case finished(machine: Int, life: Int, Manager.ActionID, Action)
    indirect case told(machine: Int, life: Int, Manager.ActionID, Action, ActionResult)
    case observe(machine: Int)
    case notice(machine: Int)
    /// A result of Docker's own check; `starting` for a failure with retries left.
    case health(machine: Int, TaskID, ContainerObservation.Health)
    case walArrives(String, from: Int, to: Int, Int)
    case flushReported(String, from: Int, to: Int, Int)
    case walFlushed(String, on: Int, life: UInt64)
    case walReplayed(String, on: Int, life: UInt64, Int)
    case guardChecks(String, on: Int)
    case ingressGuards
    case workEnds(machine: Int, TaskID, succeeded: Bool)
    case flap(UInt64)
    case sample
    case powerOn(machine: Int)
    indirect case secondPass(machine: Int, life: Int, CacheAction, behind: Index)
    case lateFetch(machine: Int, cache: String, instance: Int, path: String, edition: UInt64)
  }

  mutating func schedule(_ event: consuming Event, after delay: Duration) {
    queue.add(event, at: now + delay)
  }

  /// Advances time; stops early on a violation.
  public mutating func run(for duration: Duration) {
    let end = now + duration
    while isGoingOn, queue.nextTime <= end { advance() }
    now = isGoingOn ? max(now, end) : now
  }

  /// Advances time until the condition holds; returns whether it did within the limit.
  @discardableResult
  public mutating func run(within limit: Duration, until condition: (ClusterSimulation) -> Bool) -> Bool {
    let end = now + limit
    while !condition(self) {
      guard isGoingOn, queue.nextTime <= end else {
        now = isGoingOn ? max(now, end) : now
        return false
      }
      advance()
    }
    return true
  }

  /// Whether time may advance: there is no violation, and `standsStillAt` has not been reached.
  var isGoingOn: Bool { isSound && now < standsStillAt }

  /// The next event.
  private mutating func advance() {
    let time = queue.nextTime
    guard let event = queue.next() else { return }
    now = max(now, time)
    events += 1
    note(event, at: time)
    if now >= outage.nextCheck {
      checkWayOut()
      checkSite()
      followReplacements()
      sampleExcuses()
    }
    if now >= operations.nextSample { sampleOperations() }
    if now >= statusRule.nextCheck { checkStatus() }
    if now >= harm.nextSample {
      sampleHarm()
      sampleLifecycle()
      sampleZoneLoss()
      noteUnheardDataNodes()
      dropSilentConnections()
    }
    if let host = event.host, machines[host].isFrozen { return machines[host].postponed.append(event) }
    switch event {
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
      runHealthChecks(on: index)
      advanceLatePorts(on: index)
      observe(index)
      if sharing.isActive { writeFiles(on: index) }
      observeNetwork(on: index)
      probeOutside(on: index)
      wakeGuards(on: index)
      runOrders(on: index)
      schedule(.observe(machine: index), after: .milliseconds(500))
    case .notice(let index):
      machines[index].isObservationDue = false
      observe(index)
    case .health(let index, let task, .healthy) where awaitsStartLock(task, on: index):
      schedule(.health(machine: index, task, .healthy), after: Self.lockRetry)
    case .health(let index, let task, .starting):
      breakAfterStart(task, on: index)
      changed(index)
    case .health(let index, let task, let health):
      noteVerdict(of: task, on: index)
      machines[index].containers.setHealth(health, of: task, at: time)
      if health == .healthy, machines[index].containers.runs(task) { operations.healthy.insert(task) }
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
      replay(database, on: index, upTo: count, life: life)
    case .guardChecks(let database, let index):
      stepGuard(of: database, on: index)
    case .ingressGuards:
      stepIngressGuards()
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

  /// Adds an event to the trace hash: its time and kind, and a frame's size and last bytes.
  private mutating func note(_ event: Event, at time: Instant) {
    var bits = UInt64(bitPattern: time.nanoseconds) &* 31 &+ event.tag
    if case .deliver(let delivery) = event {
      bits ^= UInt64(delivery.from << 8 | delivery.to) << 40 ^ UInt64(delivery.frame.count) << 20
      for byte in delivery.frame.suffix(8) { bits = bits &* 0x100_0000_01b3 ^ UInt64(byte) }
    }
    traceHash = Chance.mix(traceHash ^ bits)
  }

  /// Records a violation, which stops the simulation.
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
      guard machines[index].process != nil, machines[index].status.isLeader else { continue }
      let term = machines[index].status.term
      if best.map({ $0.term < term }) ?? true { best = (index, term) }
    }
    return best?.index
  }
}

extension ClusterSimulation.Event {
  fileprivate var tag: UInt64 {
    switch self {
    case .wake(let machine, _): 1 << 8 | UInt64(machine)
    case .deliver: 2 << 8
    case .ingressGuards: 105 << 8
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
