import Cluster
import Raft

/// Runs the node's tasks: their containers and images, orphans, and the load balancer in front of them.
struct ServiceReconciler: Sendable {
  let node: String
  let cluster: String

  /// The drivers' last observations; nil before the first, and during an outage.
  var containers: [ContainerObservation]?
  var balancer: BalancerObservation?
  var oneOffs: [TaskID] = []
  var anonymousVolumes: [AnonymousVolume] = []
  private var memoryLimitBytes: Int64 = 0
  var outages = Outages()

  // MARK: Memory of this process
  /// The last observation before the engine became unreachable.
  var lastContainers: [ContainerObservation]?
  /// One record for each task of the node, and for each container without a task.
  var records = SortedMap<TaskID, LocalTask>()
  var hasSeenContainers = false
  var hasSeenBalancer = false
  /// The replaced ports for each unfinished rollout.
  var replacedPorts = SortedMap<ServiceName, ReplacedPorts>()
  var internalPorts = InternalPorts()
  /// The images, by key.
  var images = SortedMap<String, TrackedImage>()
  /// The faults, by the image's key.
  var faults = SortedMap<String, NodeFault>()
  /// The last configuration that the load balancer accepted.
  var balancing: Balancing?
  /// The names of the anonymous volumes whose service calls them disposable, or did so until it was removed.
  var disposableVolumes: [String] = []
  /// When the first pause between two early checks ends.
  var nextEarlyCheck = Instant.never

  // MARK: Derived
  private var ownTaskLists = Memo<OwnTask.Source, [OwnTask]>()
  var balancedContainers = Memo<TrafficCandidates, [ContainerObservation]>()
  var balancings = Memo<BalancingPlanner, Balancing>()
  private var servedRoutes = Memo<ServedRoutes, [UInt64]>()
  var ownReports = Memo<TaskReporter, [TaskReport]>()
  var imageNeeds = Memo<SharedExcerpt, ImageNeeds>()

  var attempts = Attempts()
  private let anchor = Anchor()

  init(node: String, cluster: String) {
    self.node = node
    self.cluster = cluster
  }

  func isUnavailable(_ service: String) -> Bool { outages.reasons.has(service) }

  /// The node's tasks, sorted by identity. A report may precede the first pass on its state.
  mutating func ownTasks(_ state: State) -> [OwnTask] {
    let source = OwnTask.Source(node: node, services: state.services, tasks: state.tasks)
    return ownTaskLists.stableValue(for: source) { [known = ownTaskLists.last] in
      $0.ownTasks(reusing: known ?? [])
    }
  }

  func share(_ facts: inout LocalFacts) {
    facts.containers = containers
    facts.lastContainers = lastContainers
    facts.avoidedTasks = avoidedTasks
    facts.unstoppableTasks = unstoppableTasks
    facts.balancing = balancing
    facts.isBalancerDown = isUnavailable("balancer")
    facts.launching = attempts.compactMapUnderWay {
      if case .runTask(let launch) = $0 { launch.task.id } else { nil }
    }
  }
}

extension ServiceReconciler: ResourceReconciler {
  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    switch observation {
    case .containers(let seen):
      let before = containers ?? lastContainers ?? []
      // A lost connection stops no container, but an engine restart may have stopped all.
      let wasAway =
        containers == nil
        && !seen.contains { one in
          before.contains { $0.container == one.container && one.condition == .running }
        }
      let sorted = seen.map { $0.goingOn(from: before, afterAbsence: wasAway) }.sorted { $0.task < $1.task }
      let isChange = containers != sorted
      if isChange { containers = sorted }
      return outages.sees("containers") || isChange
    case .oneOffs(let seen):
      defer { oneOffs = seen }
      return oneOffs != seen
    case .anonymousVolumes(let seen):
      defer { anonymousVolumes = seen }
      return anonymousVolumes != seen
    case .memoryLimit(let bytes):
      defer { memoryLimitBytes = bytes }
      return memoryLimitBytes != bytes
    case .balancer(let seen):
      defer { balancer = seen }
      return outages.sees("balancer") || balancer != seen
    case .unavailable(.containers, let reason):
      lastContainers = containers ?? lastContainers
      containers = nil
      oneOffs = []
      outages.begin(.containers, reason: reason)
      return true
    case .unavailable(.balancer, let reason):
      balancer = nil
      outages.begin(.balancer, reason: reason)
      return true
    default:
      return false
    }
  }

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    let now = pass.now
    let tasks = ownTasks(state)
    noteTasks(tasks, state, wasAway: pass.wasAway, at: now)
    let fetches = imageFetches(for: tasks, pass)
    forgetFaults(state, at: now)
    watchPorts(of: tasks, pass, state)
    noteContainers(of: tasks, pass, state)
    killContainersWithoutMount(pass, &desired)
    if !awaitsBalancer(state, at: now) {
      let needed = orphansNeeded(pass, state)
      balance(pass, with: needed, &desired)
      if state.nodes.has(node) {
        launch(tasks, pass, state, &desired)
        stopOrphans(besides: needed, pass, state, &desired)
      }
    }
    checkStartingContainers(of: tasks, state, at: now, &desired)
    deleteUnneededVolumes(tasks, pass, state, &desired)
    desired += fetches
  }

  func limit(of action: Action) -> Attempts.ConcurrencyLimit? {
    switch action {
    case .runTask: .launch
    case .fetchImage(let image):
      switch image.source {
      case .local: nil
      case .registry: isAwaited(image: image.key) ? .pull : .fetch
      case .node: .copy
      }
    // A container that is stopped has left the load balancer, and its successor waits for its end: all stop together.
    default: nil
    }
  }

  static func supersedes(_ action: Action, _ underWay: Action) -> Bool {
    switch (action, underWay) {
    // A pull may hang, so the other sources of its image do not wait for it.
    case (.fetchImage(let new), .fetchImage(let old)): old.source == .registry && new.source != .registry
    // The drain's limit has become shorter.
    case (.removeTask, .drainTask): true
    default: false
    }
  }

  mutating func didStart(_ action: Action, at now: Instant) {
    if case .checkTask(let task, _) = action { didStartCheck(of: task, at: now) }
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    if case .checkTask(let task, _) = action { return didCheck(task, result, at: now) }
    if case .fetchImage(let image) = action { return didFetch(image, result, at: now) }
    if case .runTask(let launch) = action, result == .lacksImage { return awaitImage(of: launch, at: now) }
    noteFault(of: action, result, at: now)
    if let message = result.failure { didFail(action, message) } else { didFinish(action, at: now) }
  }

  private mutating func didFinish(_ action: Action, at now: Instant) {
    switch action {
    case .runTask(let launch):
      noteLaunched(launch.task)
    case .drainTask(let task, _, _):
      handle(.drainEnded, of: task)
    case .removeTask(let task, _, _):
      containers?.removeAll { $0.task == task }
      lastContainers?.removeAll { $0.task == task }
    case .killTask(let task, _):
      // The next pass must not kill it again while the engine's report is on its way.
      guard let place = containers?.firstIndex(where: { $0.task == task }) else { break }
      containers?[place].sharedMounts = []
    case .deleteAnonymousVolume(let name):
      anonymousVolumes.removeAll { $0.name == name }
    case .balance(let balancing):
      self.balancing = balancing
      for (task, record) in records where record.isPerhapsListed {
        records.update(task) { $0.isPerhapsListed = false }
      }
    default:
      preconditionFailure("the service reconciler started another resource's action")
    }
  }

  private mutating func didFail(_ action: Action, _ message: FailureText) {
    switch action {
    case .runTask(let launch): handle(.launchFailed(message), of: launch.task.id)
    // An unreachable load balancer must not keep a container forever.
    case .drainTask(let task, _, _): handle(.drainEnded, of: task)
    case .removeTask(let task, _, _): handle(.removalFailed, of: task)
    case .balance(let balancing):
      for task in records.keys where balancing.contains(task) {
        records.update(task) { $0.isPerhapsListed = true }
      }
    default: break
    }
  }

  var problems: [Problem] {
    faultProblems + imageProblems
      + (balancer?.refusedCertificates ?? []).map {
        Problem(
          .certificateRefused, "HAProxy on \(node) refuses the certificate of \($0.name): \($0.reason)",
          subject: $0.name)
      }
  }

  mutating func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.tasks = taskReports(state)
    fillImages(&report)
    report.challenges = balancing?.frontends.flatMap(\.challenges).map(\.digest) ?? []
    if let balancing, !balancing.certificates.isEmpty, let balancer {
      let served = ServedRoutes(balancing: balancing, refused: balancer.refusedCertificates)
      report.routes = servedRoutes.stableValue(for: served, \.digests)
    }
    report.refusedImages = faults.keys
    report.oneOffs = oneOffs
    report.anonymousVolumes = reportedVolumes(state)
    report.memoryLimitBytes = memoryLimitBytes
    report.lacksEngine = isUnavailable("containers")
    report.awaitsEngine = report.description.runsContainers && containers == nil && !report.lacksEngine
  }
}
