package import Cluster
package import Raft

/// Brings one node to its desired state: compares the state with the drivers' observations and takes the next
/// local action. Level-triggered: the next observation reveals an action that failed, was half done, or
/// completed unnoticed.
///
/// Each resource is a `ResourceReconciler` in its own directory. This type holds them and forwards.
package struct Reconciler: Sendable {
  private var network: NetworkReconciler
  private var ingress: IngressReconciler
  private var services: ServiceReconciler
  private var volumes: VolumeReconciler
  private var mounts: MountReconciler
  private var databases: DatabaseReconciler
  private var backupTurns: BackupTurns
  /// This reconciler starts no actions: the load balancer gets its plan with the driver settings.
  private var holds: RequestHolds
  private var hasHoldNews = false
  /// The manager reaches this reconciler directly on the purge path, which must not wake the other resources.
  package var caches: CacheReconciler
  /// The result of the outside probe is only reported: the leader acts on it.
  private var outside: OutsideReport?
  private var isShuttingDown = false
  private var hostProblems: [Problem] = []
  private var slowness: [Problem] = []
  private var receiverProblems: [Problem] = []

  /// The settings, as the drivers were last told.
  private var driverSettings = DriverSettings()
  private var excerpts = Memo<StateExcerpt, SharedExcerpt>()
  private var nextID: ActionID = 1
  package private(set) var nextPass = Instant.never
  private let anchor = Anchor()

  package init(node: String, cluster: String) {
    network = NetworkReconciler(node: node)
    ingress = IngressReconciler(node: node)
    services = ServiceReconciler(node: node, cluster: cluster)
    volumes = VolumeReconciler(node: node)
    mounts = MountReconciler(node: node)
    databases = DatabaseReconciler(node: node)
    backupTurns = BackupTurns(node: node)
    holds = RequestHolds(node: node)
    caches = CacheReconciler(node: node)
  }

  private var facts: LocalFacts {
    var facts = LocalFacts()
    network.share(&facts)
    services.share(&facts)
    volumes.share(&facts)
    mounts.share(&facts)
    databases.share(&facts)
    return facts
  }

  /// The next actions, with their numbers.
  ///
  /// - Parameters: - others: the reports of other nodes that were heard recently. - wasAway: whether this
  ///   node had lost touch with the leader before it learned of this state. - isCatchingUp: whether it is not
  ///   in touch, or again for a moment only, and may not know all that it has missed.
  ///   - mayBeStale: see `LeaseLapse`.
  ///   - votesAlone: see `IngressPlan.init`.
  package mutating func reconcile(
    _ state: State, others: [Report], wasAway: Bool, isCatchingUp: Bool, mayBeStale: Bool = false,
    votesAlone: Bool = false, at now: Instant
  ) -> [(ActionID, Action)] {
    let excerpt = excerpts.value(for: StateExcerpt(of: state)) { SharedExcerpt(state: $0) }
    var pass = Pass(
      excerpt: excerpt, others: others, facts: facts, wasAway: wasAway, isCatchingUp: isCatchingUp,
      mayBeStale: mayBeStale,
      now: now)
    var batch = ActionBatch(nextID: nextID, nextPass: now + .seconds(1))
    let drifted = network.network.host.decide(pass.facts, isRepairing: network.network.needsRepair, at: now)
    if drifted.contains(.ingress) { ingress.didDrift() }
    if drifted.contains(.network) { network.network.didDrift() }
    ingress.votesAlone = votesAlone
    ingress.run(pass, state, into: &batch)
    batch.nextPass = min(batch.nextPass, ingress.nextPass)
    services.surveyPorts(&pass, state)
    network.run(pass, state, into: &batch)
    mounts.run(pass, state, into: &batch)
    services.run(pass, state, into: &batch)
    batch.nextPass = min(batch.nextPass, services.nextEarlyCheck)
    pass.facts.waitingRuns = backupTurns.decide(state, pass.facts, at: now)
    volumes.run(pass, state, into: &batch)
    runDatabases(&pass, state, into: &batch)
    caches.run(pass, state, into: &batch)
    nextID = batch.nextID
    nextPass = batch.nextPass
    return batch.actions
  }

  /// Whether the ingress guard may keep an address without asking another manager's guard.
  package func mayHoldIngressAlone(_ state: State) -> Bool { ingress.mayHoldAlone(state) }

  /// A planned stop waits for this node's own hold, and that follows the stop.
  private mutating func runDatabases(_ pass: inout Pass, _ state: State, into batch: inout ActionBatch) {
    let plan = holds.plan
    let report = holds.report
    let balancing = pass.facts.isBalancerDown ? nil : pass.facts.balancing
    holds.update(pass, state, stops: report.stops, balancing: balancing)
    pass.facts.holds = holds.report
    pass.facts.outside = outside
    databases.run(pass, state, into: &batch)
    holds.revise(pass, state, stops: databases.plannedStops.values.map(\.stop), balancing: balancing)
    if holds.plan != plan || holds.report != report { hasHoldNews = true }
    if !holds.report.isEmpty { batch.nextPass = min(batch.nextPass, pass.now + .milliseconds(100)) }
  }

  /// The events of planned stops; nil unless a stop or a hold has changed since the last call. After a change
  /// the report and the driver settings are due at once.
  package mutating func takeHoldNews() -> [ClusterEvent]? {
    guard hasHoldNews else { return nil }
    defer {
      hasHoldNews = false
      databases.events = []
    }
    return databases.events
  }

  /// The repairs of the kernel's state and the fences since the last call.
  package mutating func takeEvents() -> [ClusterEvent] {
    let events = network.network.host.events + databases.fenceEvents + ingress.fenceEvents
    if !events.isEmpty {
      network.network.host.events = []
      databases.fenceEvents = []
      ingress.fenceEvents = []
    }
    return events
  }

  /// The next actions on the caches alone.
  package mutating func reconcileCaches(_ state: State, at now: Instant) -> [(ActionID, Action)] {
    var desired: [Action] = []
    caches.purge(state, at: now, &desired)
    var batch = ActionBatch(nextID: nextID, nextPass: nextPass)
    caches.start(desired, at: now, into: &batch)
    nextID = batch.nextID
    nextPass = batch.nextPass
    return batch.actions
  }

  /// The consequences of a finished action.
  package struct Ending {
    /// Whether only the caches need a pass.
    package var concernsCachesAlone = true
    /// The failure, unless it repeats the previous one.
    package var event: ClusterEvent?
  }

  package mutating func finish(_ id: ActionID, _ result: ActionResult, at now: Instant) -> Ending {
    if let ending = caches.finish(id, result, at: now) {
      guard result == .done else { return ending }
      caches.cachesNeedPass = true
      return Ending()
    }
    if let ending = network.finish(id, result, at: now) { return ending }
    if let ending = ingress.finish(id, result, at: now) { return ending }
    if let ending = services.finish(id, result, at: now) { return ending }
    if let ending = volumes.finish(id, result, at: now) { return ending }
    if let ending = mounts.finish(id, result, at: now) { return ending }
    if let ending = databases.finish(id, result, at: now) { return ending }
    return Ending()
  }

  /// Takes an observation, and returns whether anything changed.
  package mutating func observe(_ observation: Observation, at now: Instant) -> Bool {
    if case .outside(let result) = observation {
      defer { outside = result }
      return outside != result
    }
    if case .hold(let seen) = observation { return holds.take(seen) }
    if case .host(let problems) = observation {
      defer { hostProblems = problems }
      return hostProblems != problems
    }
    if case .slowness(let problems) = observation {
      defer { slowness = problems }
      return slowness != problems
    }
    if case .receivers(let problems) = observation {
      defer { receiverProblems = problems }
      return receiverProblems != problems
    }
    if case .shutdown = observation {
      defer { isShuttingDown = true }
      return !isShuttingDown
    }
    // Each observation belongs to one resource; the others answer false.
    return caches.take(observation, at: now)
      || network.take(observation, at: now)
      || ingress.take(observation, at: now)
      || services.take(observation, at: now)
      || volumes.take(observation, at: now)
      || mounts.take(observation, at: now)
      || databases.take(observation, at: now)
  }

  /// Takes another node's report. Returns whether a pass is due.
  package mutating func hear(_ report: Report, _ state: State) -> Bool { databases.hear(report, state) }

  package mutating func fill(_ report: inout Report, _ state: State) {
    let facts = facts
    var problems = Problems()
    caches.contribute(to: &report, &problems, state, facts)
    databases.contribute(to: &report, &problems, state, facts)
    services.contribute(to: &report, &problems, state, facts)
    volumes.contribute(to: &report, &problems, state, facts)
    mounts.contribute(to: &report, &problems, state, facts)
    backupTurns.fill(&report)
    network.contribute(to: &report, &problems, state, facts)
    ingress.contribute(to: &report, &problems, state, facts)
    report.outside = outside
    report.holds = holds.report
    report.isShuttingDown = isShuttingDown
    report.problems = problems.all(on: report.description.name) + hostProblems + slowness + receiverProblems
  }

  /// Whether this process has configured the load balancer, and it answers.
  package var isBalancing: Bool { services.balancing != nil && !services.isUnavailable("balancer") }

  /// Excludes a pause of this process from the timeouts.
  package mutating func passOver(_ pause: Duration) { services.passOver(pause) }

  /// Returns nil if the drivers have these settings already.
  package mutating func changedDriverSettings(_ state: State) -> DriverSettings? {
    var settings = DriverSettings()
    databases.configure(&settings, state)
    settings.hold = holds.plan
    settings.dataPath = network.network.dataPathTargets
    settings.caches = caches.serviceCaches(state, containers: services.containers)
    guard settings != driverSettings else { return nil }
    driverSettings = settings
    return settings
  }
}

extension Action {
  var retryKey: RetryKey {
    switch self {
    case .runTask(let launch): RetryKey(target: .container(launch.task.containerName), word: "run")
    // A target of its own, so that a slow check does not delay the container's stop.
    case .checkTask(_, let name): RetryKey(target: .earlyCheck(of: name), word: "check")
    case .drainTask(_, let name, _): RetryKey(target: .container(name), word: "drain")
    case .removeTask(_, let name, _): RetryKey(target: .container(name), word: "remove")
    case .killTask(_, let name): RetryKey(target: .container(name), word: "kill")
    case .mount(let mount): RetryKey(target: .mount(of: mount.id.source), word: "mount")
    case .unmount(let source, _): RetryKey(target: .mount(of: source), word: "unmount")
    case .deleteAnonymousVolume(let name): RetryKey(target: .anonymousVolume(name), word: "delete")
    case .fetchImage(let image):
      // `ImageSearch` paces the rounds.
      RetryKey(target: .image(image.key), word: "fetch", longestRetryDelay: .zero)
    case .balance: Self.balancerRetryKey
    case .database(let action): action.retryKey
    case .validateParameters(let specification, let change):
      RetryKey(target: .databaseParameters(specification.name), word: "validate \(change)")
    case .backups: RetryKey(target: .backups, word: "plan")
    case .volumes: RetryKey(target: .volumes, word: "plan")
    case .cache(let action): Self.retryKey(ofCache: action.cache)
    case .network(let plan): Self.retryKey(ofNetwork: plan)
    case .ingress: RetryKey(target: .ingress, word: "plan")
    }
  }
}
