import Cluster
import Control
import Raft
import Testing

/// A committed state with what its nodes report, made by hand, and the controllers that decide on it.
struct Scene {
  private(set) var state = State(cluster: "c1")
  private(set) var now = Instant.origin + .seconds(100)
  var controllers = Controllers()
  /// The reported phases; a task that is missing here has not been reported.
  var phases = SortedMap<TaskID, TaskReport.Phase>()
  /// The tasks that have passed their health check. Looked up only.
  var onceHealthy: Set<TaskID> = []
  /// The unhealthy tasks that show no progress. Looked up only.
  var hung: Set<TaskID> = []
  /// The tasks that have passed only an early check. Looked up only.
  var earlyPasses: Set<TaskID> = []
  /// Whether the programs accept connections once they have started.
  var programsListen = true
  /// See `Report.memoryLimitBytes`; for every node.
  var memoryLimitBytes: Int64 = 0
  /// The tasks that have listened on 127.0.0.1:80 for a minute. Looked up only.
  var onLoopback: Set<TaskID> = []
  /// The peers that each node reaches through the tunnel.
  var reached = SortedMap<String, [String]>()
  /// Of the nodes that lag behind the log.
  var appliedIndexes = SortedMap<String, Index>()
  /// Containers of tasks that are no longer in the state, all on one node.
  var orphans: [TaskReport] = []
  /// Each node's observation of the database.
  var databases = SortedMap<String, DatabaseObservation>()
  /// Those of further databases.
  var otherDatabases = SortedMap<String, [DatabaseObservation]>()
  /// The managers that each node does not hear.
  var unheard = SortedMap<String, [String]>()
  var leader = ""
  /// The positions that every node reports.
  var acknowledged: [AcknowledgedPosition] = []
  var caches = SortedMap<String, CacheReport>()
  /// The caches that are tasks, by their name.
  var taskCaches = SortedMap<String, CacheReport>()
  /// Every node has the image of each service's current revision, so no stop-first update waits for it.
  var holdsImages: Bool
  /// The further images that each node has said something of.
  var images = SortedMap<String, [ImageReport]>()
  var refusedImages = SortedMap<String, [String]>()
  /// The one-off containers that exist, on whichever node.
  var oneOffs: [TaskID] = []
  /// The steps of volumes' runs and moves that have ended, on whichever node.
  var volumeSteps: [VolumeStepReport] = []
  /// By node, the volumes in which it has files. Looked up only.
  var filledVolumes: [String: Set<String>] = [:]
  /// By node.
  var anonymousVolumes = SortedMap<String, [AnonymousVolume]>()
  /// By node.
  var sharedMounts = SortedMap<String, [MountObservation]>()
  /// Nodes whose container engine does not answer. Looked up only.
  var engineless: Set<String> = []
  /// The wall clock at `Instant.origin`, in milliseconds.
  var wallClockOrigin: Int64 = 1_800_000_000_000
  /// Whether each node with a probe reaches the outside.
  var outside = SortedMap<String, Bool>()
  var ingresses = SortedMap<String, IngressReport>()
  /// Whether proposals carry the wall clock's time.
  var stampsProposals = false
  var leaderlessUntil: Instant?
  var leadingSince = Instant.origin
  var listeningSince = Instant.origin
  /// When the nodes that keep silent spoke last.
  private var silent = SortedMap<String, Instant>()
  /// Nodes that are heard and have not reported yet. Looked up only.
  var unreported: Set<String> = []
  /// Of those whose process is not their first.
  var processes = SortedMap<String, UInt64>()
  /// The number of reports so far; each pass sees a new one from every live node.
  private var sequence: UInt64 = 1
  private var lastSequence = SortedMap<String, UInt64>()

  /// Nodes named after their zone with a number, such as `a1`.
  ///
  /// - Parameter level: lower only to write the entries of an earlier release.
  init(
    nodes: [String], holdsImages: Bool = false, level: FeatureLevel = .current,
    _ describe: (inout NodeDescription) -> Void = { _ in }
  ) {
    self.holdsImages = holdsImages
    for name in nodes {
      var description = NodeDescription(name: name, zone: String(name.prefix(1)), address: "10.0.0.1")
      description.runsContainers = true
      description.runsDatabases = true
      description.nanoCPUs = 4_000_000_000
      description.memoryBytes = 4 << 30
      describe(&description)
      accept(.register(description))
    }
    accept(.raise(level))
  }

  // MARK: What happens

  mutating func accept(_ intents: Intent...) {
    for intent in intents {
      let outcome = apply(intent)
      precondition(outcome == .accepted, "\(intent.summary): \(outcome)")
    }
  }

  @discardableResult
  mutating func apply(_ intent: Intent) -> Outcome {
    let time = stampsProposals ? wallClockOrigin + now.nanoseconds / 1_000_000 : 0
    let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: time, intent: intent)
    let (applied, violated) = state.applyAndCheck(proposal, at: state.appliedIndex + 1)
    #expect(violated == [], "after \(intent.summary)")
    return applied.outcome
  }

  mutating func pass(_ duration: Duration) { now = now + duration }
  mutating func silence(_ node: String) { silent[node] = now }
  mutating func speak(_ node: String) { silent[node] = nil }

  // MARK: What the controllers say

  /// The controllers' current proposals.
  mutating func reconcile() -> [Intent] {
    var reports = SortedMap<String, Report>()
    var heard = SortedMap<String, Instant>()
    sequence += 1
    for node in state.nodes.values {
      if silent[node.name] == nil { lastSequence[node.name] = sequence }
      heard[node.name] = silent[node.name] ?? now
      if !unreported.contains(node.name) { reports[node.name] = report(of: node) }
    }
    var input = ControllerInput(
      state: state, reports: reports, heard: heard, listeningSince: listeningSince,
      leadingSince: leadingSince, now: now)
    input.wallClockMilliseconds = wallClockOrigin + now.nanoseconds / 1_000_000
    input.leader = leader
    input.leaderlessUntil = leaderlessUntil
    input.checksAssertions = true
    let intents = controllers.decide(input)
    #expect(controllers.failedAssertion == nil)
    return intents
  }

  mutating func reconcile(after duration: Duration) -> [Intent] {
    pass(duration)
    return reconcile()
  }

  /// Runs a pass and commits its proposals.
  @discardableResult
  mutating func act(after duration: Duration = .zero) -> [Intent] {
    let intents = reconcile(after: duration)
    for intent in intents { apply(intent) }
    return intents
  }

  /// Acts until nothing is left to do at this moment; every task then serves.
  mutating func settle() {
    for _ in 0..<50 {
      serveAll()
      if act().isEmpty { return }
    }
    preconditionFailure("the controllers do not come to an end")
  }

  mutating func serveAll() {
    for task in state.tasks.keys { phases[task] = .serving }
  }

  private func report(of node: Node) -> Report {
    var report = Report(
      description: node.description, process: processes[node.name] ?? 1,
      sequence: lastSequence[node.name] ?? 1, appliedIndex: appliedIndexes[node.name] ?? state.appliedIndex)
    report.images = images[node.name] ?? []
    for service in state.services.values where holdsImages {
      report.images.append(ImageReport(image: service.specification.template.imageKey, failure: nil))
    }
    report.refusedImages = refusedImages[node.name] ?? []
    report.oneOffs = oneOffs
    report.ingresses = ingresses[node.name].map { [$0] } ?? []
    report.lacksEngine = engineless.contains(node.name)
    report.volumeSteps = volumeSteps
    for proof in state.storage.searchProofs where !report.lacksEngine {
      var answer = VolumeStepReport(id: proof.searchID)
      answer.outcome = BackupOutcome(
        filledVolumes[node.name, default: []].contains(proof.source) ? .succeeded : .failed, "")
      report.volumeSteps.append(answer)
    }
    report.anonymousVolumes = anonymousVolumes[node.name] ?? []
    report.sharedMounts = sharedMounts[node.name] ?? []
    report.memoryLimitBytes = memoryLimitBytes
    report.isShuttingDown = node.isDrainedForShutdown == true
    report.outside = outside[node.name].map { OutsideReport(isReachable: $0, detectionTime: .seconds(3)) }
    for task in state.tasks(on: node.name) {
      guard let phase = phases[task.id] else { continue }
      var seen = TaskReport(task: task.id, name: task.containerName, phase: phase)
      seen.wasHealthy = phase == .unhealthy && onceHealthy.contains(task.id)
      seen.identity = task.identity
      seen.awaitsOwnCheck = earlyPasses.contains(task.id)
      seen.isHung = seen.wasHealthy && hung.contains(task.id)
      seen.listensOnPort = programsListen && [.healthy, .serving, .unhealthy].contains(phase)
      if onLoopback.contains(task.id) {
        seen.strayListeners = ["127.0.0.1:80"]
        seen.listensElsewhere = true
      }
      report.tasks.append(seen)
    }
    if let peers = reached[node.name] {
      report.network = NetworkReport()
      report.network?.reached = peers
    }
    if node.name == state.nodes.keys.first { report.tasks += orphans }
    if let database = databases[node.name] { report.databases = [database] }
    report.databases += otherDatabases[node.name] ?? []
    report.unheard = unheard[node.name]
    report.acknowledged = acknowledged
    report.caches = caches[node.name].map { [$0] } ?? []
    report.caches += taskCaches.values.filter { state.caches[$0.cache]?.node == node.name }
    return report
  }

  // MARK: What is

  var tasks: [DesiredTask] { state.tasks(of: .web) }
  /// The nodes of the service's tasks, by slot.
  var places: [String] { tasks.map(\.node) }
  func task(_ slot: Int) -> DesiredTask { tasks.last { $0.slot == slot }! }
  var rollout: Rollout.Phase? { state.services[.web]?.rollout?.phase }
  var revision: UInt64 { state.services[.web]?.revision ?? 0 }
}

extension ServiceName {
  static let web = ServiceName(stack: "shop", service: "web")
}

extension Intent {
  /// The service whose tasks the tests examine, in a stack of its own.
  static func deploy(
    image: String = "web:1", _ mode: Service.Mode = .replicated(2), update: UpdatePolicy = UpdatePolicy(),
    _ change: (inout Service) -> Void = { _ in }
  ) -> Intent {
    var service = Service(name: "web", template: TaskTemplate(image: image), mode: mode, update: update)
    change(&service)
    return .deploy(Stack(name: "shop", services: [service]))
  }
}

extension [Intent] {
  var removed: [TaskID] {
    flatMap { if case .assign(let remove, _) = $0 { remove } else { [] as [TaskID] } }
  }

  var added: [Assignment] {
    flatMap { if case .assign(_, let add) = $0 { add } else { [] as [Assignment] } }
  }

  var events: [RolloutEvent] {
    compactMap { if case .rollout(_, _, let event) = $0 { event } else { nil } }
  }

  /// The modes that steps of databases lead to.
  var modes: [Database.Mode] {
    compactMap { if case .database(let step) = $0 { step.mode } else { nil } }
  }
}
