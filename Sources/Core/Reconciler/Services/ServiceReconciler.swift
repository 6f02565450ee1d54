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
  var outages = Outages()

  // MARK: Memory of this process
  /// The last observation before the engine became unreachable.
  var lastContainers: [ContainerObservation]?
  /// Tasks whose container could not be made, with the reason.
  var launchFailures = SortedMap<TaskID, FailureText>()
  var startedJobs = SortedMap<TaskID, StartedJob>()
  /// Since when the load balancer should have left out a container that is to be stopped.
  var leavingSince = SortedMap<TaskID, Instant>()
  /// Containers whose last requests were waited for.
  var drained = SortedMap<TaskID, Drained>()
  /// The containers without a task.
  var orphans = SortedMap<TaskID, Orphan>()
  /// Other nodes' orphans, with the index at which this node first saw them as such.
  var undesiredElsewhere = SortedMap<TaskID, Index>()
  var hasSeenContainers = false
  var closedPorts = ClosedPorts()
  var unhealthy = UnhealthyTasks()
  /// By the image's key.
  var images = SortedMap<String, TrackedImage>()
  /// The tasks whose launch found no image, with its key.
  var awaitingImages = SortedMap<TaskID, String>()
  /// Those that wait no longer: see `TaskLaunch.imageFailure`.
  var imageFailures = SortedMap<TaskID, FailureText>()
  /// By the image's key.
  var faults = SortedMap<String, NodeFault>()
  /// How long a task's container may take to stop, kept beyond the task itself.
  var gracePeriods = SortedMap<TaskID, Duration>()
  /// The last configuration that the load balancer accepted.
  var balancing: Balancing?
  /// Tasks that a failed update may have added to it. Looked up only, never iterated.
  var perhapsBalanced: Set<TaskID> = []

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

  /// By identity. A report may precede the first pass on its state.
  mutating func ownTasks(_ state: State) -> [OwnTask] {
    let source = OwnTask.Source(node: node, services: state.services, tasks: state.tasks)
    return ownTaskLists.stableValue(for: source) { [known = ownTaskLists.last] in
      $0.ownTasks(reusing: known ?? [])
    }
  }

  /// Drops the memory of removed tasks, whose actions never recur.
  mutating func forgetTasks(besides tasks: [OwnTask], _ containers: [ContainerObservation]) {
    func isGone(_ task: TaskID) -> Bool {
      !tasks.contains { $0.id == task } && !containers.contains { $0.task == task }
    }
    launchFailures.removeAll { task, _ in isGone(task) }
    imageFailures.removeAll { task, _ in isGone(task) }
    gracePeriods.removeAll { task, _ in isGone(task) }
    startedJobs.removeAll { task, _ in isGone(task) }
    leavingSince.removeAll { task, _ in isGone(task) }
    drained.removeAll { task, _ in isGone(task) }
    guard attempts.hasFailures else { return }
    attempts.forgetFailures { target in
      target.kind == .container && !tasks.contains { $0.containerName == target.name }
        && !containers.contains { $0.name == target.name }
    }
  }

  func share(_ facts: inout LocalFacts) {
    facts.containers = containers
    facts.lastContainers = lastContainers
    facts.avoidedTasks = unhealthy.avoided
    facts.balancing = balancing
    facts.isBalancerDown = isUnavailable("balancer")
    facts.launching = attempts.compactMapUnderWay {
      if case .runTask(let launch) = $0 { launch.task.id } else { nil }
    }
  }
}

/// The state of a container between its drain and its removal.
enum Drained: Hashable, Sendable {
  /// It does not serve again, even if a retained orphan is needed by now.
  case awaitingRemoval
  /// It may serve again if it is needed; it is then drained anew.
  case removalFailed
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
    let fetches = imageFetches(for: tasks, pass)
    forgetFaults(state, at: now)
    noteOrphans(state, wasAway: pass.wasAway, at: now)
    noteClosedPorts(pass, state)
    noteUnhealthyTasks(pass, state)
    if !awaitsBalancer(state, at: now) {
      let needed = orphansNeeded(state, others: pass.others, isCatchingUp: pass.isCatchingUp, at: now)
      balance(pass.excerpt, with: needed, &desired)
      runContainers(of: tasks, state, besides: needed, pass, &desired)
    }
    desired += fetches
  }

  func limit(of action: Action) -> Attempts.ConcurrencyLimit? {
    switch action {
    case .runTask: .launch
    case .fetchImage(let image):
      switch image.source {
      case .local: nil
      case .registry: awaitingImages.values.contains(image.key) ? .pull : .fetch
      case .node: .copy
      }
    // A container that is stopped has left the load balancer, and its successor waits for its end: all stop together.
    default: nil
    }
  }

  /// A pull may hang, so the other sources of its image do not wait for it.
  static func supersedes(_ action: Action, _ underWay: Action) -> Bool {
    guard case (.fetchImage(let new), .fetchImage(let old)) = (action, underWay) else { return false }
    return old.source == .registry && new.source != .registry
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    if case .fetchImage(let image) = action { return didFetch(image, result, at: now) }
    if case .runTask(let launch) = action, result == .lacksImage { return awaitImage(of: launch, at: now) }
    noteFault(of: action, result, at: now)
    if let message = result.failure { didFail(action, message) } else { didFinish(action, at: now) }
  }

  private mutating func didFinish(_ action: Action, at now: Instant) {
    switch action {
    case .runTask(let launch):
      launchFailures[launch.task.id] = nil
      noteLaunched(launch.task)
    case .drainTask(let task, _, _):
      drained[task] = .awaitingRemoval
    case .removeTask(let task, _, _):
      drained[task] = nil
      containers?.removeAll { $0.task == task }
      lastContainers?.removeAll { $0.task == task }
      gracePeriods[task] = nil
      launchFailures[task] = nil
    case .balance(let balancing):
      self.balancing = balancing
      perhapsBalanced = []
    default:
      preconditionFailure("the service reconciler started another resource's action")
    }
  }

  private mutating func didFail(_ action: Action, _ message: FailureText) {
    switch action {
    case .runTask(let launch): launchFailures[launch.task.id] = message
    // An unreachable load balancer must not keep a container forever.
    case .drainTask(let task, _, _): drained[task] = .awaitingRemoval
    case .removeTask(let task, _, _): drained.update(task) { $0 = .removalFailed }
    case .balance(let balancing):
      perhapsBalanced.formUnion((containers ?? []).map(\.task).filter(balancing.contains))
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
    fillImages(&report, state)
    report.challenges = balancing?.frontends.flatMap(\.challenges).map(\.digest) ?? []
    if let balancing, !balancing.certificates.isEmpty, let balancer {
      let served = ServedRoutes(balancing: balancing, refused: balancer.refusedCertificates)
      report.routes = servedRoutes.stableValue(for: served, \.digests)
    }
    if state.featureLevel >= .skipsUnknownFields {
      report.refusedImages = faults.keys
      report.oneOffs = oneOffs
    }
    report.lacksEngine = isUnavailable("containers")
  }
}
