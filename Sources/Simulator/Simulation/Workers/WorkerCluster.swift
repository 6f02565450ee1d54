import Cluster
import Control
import Manager
import Raft
import WireFormat

/// Three managers and any number of workers, as they ship, on a network that loses, repeats and delays frames. Local
/// programs are modelled only as far as workers differ from managers: every action succeeds.
struct WorkerCluster: Sendable {
  struct Host: Sendable {
    var configuration: Manager.Configuration
    var disk: Disk
    var manager: Manager?
    var worker: Worker?
    var life = 0
    var wake = Instant.never
    var isCut = false
    var containers: [ContainerObservation] = []
    /// The paths that the host's cache holds.
    var pages: [String] = []
    /// The plan that is in force in its kernel; nil after another program has removed it.
    var network: NetworkPlan?

    var name: String { configuration.node.name }
  }

  private enum Event: Sendable {
    case input(host: Int, life: Int?, Manager.Input)
    case wake(host: Int)
    case finish(host: Int, life: Int, Manager.ActionID, Action)
  }

  var hosts: [Host]
  var random: RandomSource
  /// The model of sharing, or nil without a shared volume.
  var sharing: WorkerSharing?
  /// Whether frames are lost, repeated and delayed.
  var isUnreliable = false
  private(set) var now = Instant.origin + .seconds(1)
  private(set) var frames = 0
  private(set) var bytes = 0
  /// The map is looked up only.
  private(set) var answers: [UInt64: Manager.Answer] = [:]
  private(set) var failure: String?
  private var queue = EventQueue<Event>()
  private var lastToken: UInt64 = 0
  /// The map is looked up only.
  private let places: [NodeID: Int]

  /// A marker in all data that no worker may be sent.
  static let confidential = "confidential"
  private static let confidentialBytes = Array(confidential.utf8)

  init(workers: Int, seed: UInt64, sharesVolume: Bool) {
    sharing = sharesVolume ? WorkerSharing() : nil
    random = RandomSource(seed: seed)
    let peers = ["a", "b", "c"].enumerated().map {
      Manager.Peer(id: NodeID(UInt64($0 + 1)), name: $1, zone: $1)
    }
    hosts = (0..<3 + workers).map { place in
      let name = place < 3 ? peers[place].name : "w\(place - 2)"
      var node = NodeDescription(
        name: name, zone: place < 3 ? name : peers[place % 2].zone, address: "10.0.0.\(place + 1)")
      node.runsContainers = place != 2
      node.runsBalancer = place != 2
      if sharesVolume { node.runsDatabases = place == WorkerSharing.databaseHost }
      node.cache = place == 2 ? nil : name
      let id = place < 3 ? peers[place].id : NodeID(NodeID.firstWorker + UInt64(place))
      var configuration = Manager.Configuration(cluster: "simulated", id: id, node: node, managers: peers)
      configuration.checksAssertions = true
      return Host(configuration: configuration, disk: Disk(configuration.foundingMembership, machine: place))
    }
    places = Dictionary(uniqueKeysWithValues: hosts.enumerated().map { ($1.configuration.id, $0) })
    for place in hosts.indices { restart(place) }
  }

  var leader: Int? { (0..<3).first { !hosts[$0].isCut && hosts[$0].manager?.isLeader == true } }
  var state: State? { leader.flatMap { hosts[$0].manager?.state } }

  mutating func fail(_ text: String) { failure = failure ?? text }

  // MARK: Driving it

  /// Ends the node's process and starts a new one. Its containers run on.
  mutating func restart(_ place: Int) {
    hosts[place].life += 1
    hosts[place].wake = .never
    var effects: [Manager.Effect] = []
    let configuration = hosts[place].configuration
    let disk = hosts[place].disk
    let nonce = random.next()
    if place < 3 {
      hosts[place].manager = Manager(
        configuration: configuration, restored: disk.durable, disk: disk.incarnation, nonce: nonce, at: now)
      hosts[place].manager?.start(at: now, into: &effects)
    } else {
      hosts[place].worker = Worker(configuration: configuration, nonce: nonce, at: now)
      hosts[place].worker?.start(at: now, into: &effects)
    }
    carryOut(effects, of: place)
    guard configuration.node.runsContainers else { return }
    if let sharing { tell(place, .observed(sharing.mountObservation(on: place))) }
    tell(place, .observed(.containers(hosts[place].containers)))
    var cache = CacheObservation(cache: hosts[place].name, isReachable: true, instance: "1")
    cache.settledThrough = .max
    tell(place, .observed(.cache(cache)))
  }

  mutating func tell(_ place: Int, _ input: Manager.Input) {
    queue.add(.input(host: place, life: hosts[place].life, input), at: now + .milliseconds(1))
  }

  mutating func drawToken() -> UInt64 {
    lastToken += 1
    return lastToken
  }

  @discardableResult
  mutating func submit(_ intent: Intent) -> UInt64 {
    let token = drawToken()
    let request = RequestID(high: 1, low: token)
    tell(
      leader ?? 0, .submit([.init(token: token, request: request, origin: "operator/test", intent: intent)]))
    return token
  }

  mutating func run(for duration: Duration) {
    let end = now + duration
    while failure == nil, queue.nextTime <= end {
      now = queue.nextTime
      switch queue.next() {
      case .input(let place, let life, let input)?:
        if life ?? hosts[place].life == hosts[place].life { step(place, input) }
      case .wake(let place)? where hosts[place].wake <= now:
        hosts[place].wake = .never
        step(place, .timer)
      case .finish(let place, let life, let id, let action)? where life == hosts[place].life:
        finish(action, id, on: place)
      default: break
      }
    }
    now = end
  }

  // MARK: Effects

  private mutating func step(_ place: Int, _ input: Manager.Input) {
    var effects: [Manager.Effect] = []
    let before = hosts[place].worker?.state.appliedIndex ?? 0
    hosts[place].manager?.step(input, at: now, into: &effects)
    hosts[place].worker?.step(input, at: now, into: &effects)
    if let state = hosts[place].worker?.state, state.appliedIndex != before {
      if state.appliedIndex < before, state.appliedIndex > 0 {
        fail("the state of \(hosts[place].name) went back")
      }
      if let leak = state.leak(to: hosts[place].name) { fail("\(hosts[place].name) knows \(leak)") }
    }
    carryOut(effects, of: place)
  }

  private mutating func carryOut(_ effects: [Manager.Effect], of place: Int) {
    if let state = hosts[place].manager?.state ?? hosts[place].worker?.state,
      let text = LevelRule.check(effects, in: state)
    {
      fail("\(hosts[place].name) \(text)")
    }
    for effect in effects {
      switch effect {
      case .write(let write):
        hosts[place].disk.begin(write)
        _ = hosts[place].disk.completeNext()
        tell(place, .stored(write.id))
      case .send(let peer, let frame): places[peer].map { send(frame, from: place, to: $0) }
      case .answer(let token, let answer): answers[token] = answer
      case .perform(let id, let action):
        checkSharing(before: action, on: place)
        queue.add(.finish(host: place, life: hosts[place].life, id, action), at: now + .milliseconds(50))
      case .halted(let reason): fail("\(hosts[place].name) halted: \(reason)")
      case .assertionFailed(let invariant): fail("on \(hosts[place].name), this is false: \(invariant)")
      case .event(let event) where event.kind == .frameIgnored: fail(event.reason.encoded)
      case .configureDrivers(let settings) where place == WorkerSharing.databaseHost:
        for seen in settings.databases.compactMap({ sharing?.serverObservation(of: $0) }) {
          tell(place, .observed(seen))
        }
      case .configureDrivers, .managers, .renewLease, .renewIngressLease, .changed, .event: break
      }
    }
    let due = max(
      hosts[place].manager?.nextDeadline ?? hosts[place].worker?.nextDeadline ?? .never,
      now + .microseconds(1))
    guard due < hosts[place].wake else { return }
    hosts[place].wake = due
    queue.add(.wake(host: place), at: due)
  }

  private mutating func send(_ frame: [UInt8], from: Int, to: Int) {
    frames = frames + 1
    bytes = bytes + frame.count
    if from >= 3, to >= 3 { fail("\(hosts[from].name) sends to another worker") }
    let word = Self.confidentialBytes
    if to >= 3, frame.indices.contains(where: { frame[$0] == word[0] && frame[$0...].starts(with: word) }) {
      fail("\(hosts[to].name) is sent something confidential")
    }
    guard !hosts[from].isCut, !hosts[to].isCut, !isUnreliable || !random.chance(3) else { return }
    let input = Manager.Input.received(
      from: hosts[from].configuration.id, disk: hosts[from].disk.incarnation, frames: [frame])
    for _ in 0..<(isUnreliable && random.chance(3) ? 2 : 1) {
      let delay = isUnreliable && random.chance(3) ? random.int(1...3_000) : 1
      queue.add(.input(host: to, life: nil, input), at: now + .milliseconds(delay))
    }
  }

  private mutating func checkSharing(before action: Action, on place: Int) {
    switch action {
    case .mount(let mount) where sharing?.refuses(mount) ?? true:
      fail("\(hosts[place].name) mounts \(mount.id.source) without its login")
    case .runTask(let launch)
    where launch.task.service == WorkerSharing.service && launch.sharedMounts.isEmpty:
      fail("\(launch.task.containerName) starts without its shared volume")
    default: break
    }
  }

  private mutating func finish(_ action: Action, _ id: Manager.ActionID, on place: Int) {
    for observation in sharing?.carryOut(action, on: place) ?? [] { step(place, .observed(observation)) }
    var seen: [Observation] = []
    switch action {
    case .runTask(let launch):
      let expected = "\(launch.task.service) \(launch.template.image)"
      let hasOwnSecret =
        launch.secrets.map(\.content.text) == [expected] && launch.template.environment["TOKEN"] == expected
      if !hasOwnSecret, launch.task.service != WorkerSharing.service {
        fail("\(launch.task.containerName) starts without the secret or the environment of its revision")
      }
      var container = ContainerObservation(
        task: launch.task.id, identity: launch.task.identity, name: launch.task.containerName,
        container: "\(launch.task.id)",
        condition: .running,
        health: .unchecked)
      container.address = launch.network?.address.description ?? "172.17.0.2"
      container.sharedMounts = launch.sharedMounts.map { _ in sharing?.readyInstance(on: place) ?? "ended" }
      hosts[place].containers = hosts[place].containers.filter { $0.task != launch.task.id } + [container]
      seen = [.containers(hosts[place].containers)]
    case .removeTask(let task, _, _):
      hosts[place].containers.removeAll { $0.task == task }
      seen = [.containers(hosts[place].containers)]
    case .killTask(let task, _):
      for index in hosts[place].containers.indices where hosts[place].containers[index].task == task {
        hosts[place].containers[index].condition = .exited(code: 137, outOfMemory: false, message: "")
      }
      seen = [.containers(hosts[place].containers)]
    case .balance(let balancing):
      seen = [
        .balancer(
          BalancerObservation(serving: balancing.taskServers.filter { $0.published == 0 }))
      ]
    case .network(let plan?):
      hosts[place].network = plan
      let key = WireGuardKey(String(repeating: "A", count: 39) + "\(100 + place)A=")
      seen = [.network(.reached(plan.topology.peers.map(\.name), plan.topology.settings))]
      if let key, plan.topology.encryption != .off { seen.append(.network(.publicKey(key))) }
    case .cache(let action):
      if case .purge(let purges, _) = action.step {
        hosts[place].pages.removeAll { purges.contains(.address(host: nil, path: $0)) }
      } else {
        hosts[place].pages = []
      }
    default: break
    }
    step(place, .finished(id, .done))
    for observation in seen { step(place, .observed(observation)) }
  }
}

extension State {
  /// Something in a worker's state that none of its tasks needs; nil if there is nothing.
  fileprivate func leak(to node: String) -> String? {
    let own = tasks(on: node).compactMap { task in services[task.service]?.template(of: task.revision) }
    for secret in secrets.values {
      for version in secret.versions
      where !own.contains(where: {
        $0.secrets?.contains { ($0.id, $0.version) == (secret.id, version.version) } == true
      }) {
        return "\(secret.id)"
      }
    }
    for (name, service) in services {
      let templates = service.revisions.map(\.template) + [service.specification.template]
      if templates.contains(where: { !$0.environment.isEmpty && !own.contains($0) }) {
        return "the environment of \(name)"
      }
    }
    let uninvited = sharedVolumes.values.first {
      !$0.store.password.isEmpty && !sharedSources(on: node).contains($0.source)
    }
    return uninvited.map { "the password of \($0.source)" }
  }
}
