import Cluster
import PlantedBugs
import Raft

// MARK: Leftovers: containers that the log no longer wants

/// What a leader gives up while this node is in touch with it goes at once: the leader has seen that enough others serve.
/// But a node that was away finds later that the log has gone on without its containers, and what was wanted in their
/// place may be gone by then. Such containers are stranded: what serves of them goes on until enough of what is wanted
/// does, here or elsewhere. An update keeps the same number (`UpdatePolicy.replaceable`).
extension ServiceReconciler {
  /// By service.
  typealias Orphans = SortedMap<ServiceName, [ContainerObservation]>

  private static let balancerPatience = Duration.seconds(2)

  /// How long stranded containers serve on at most: what is wanted in their place may never come to serve.
  private static let retentionLimit = Duration.seconds(300)

  /// Takes note of the containers that are no longer wanted. Those that became so while the node was away, or while this
  /// process did not run, are stranded.
  mutating func noteOrphans(_ state: State, wasAway: Bool, at now: Instant) {
    guard let containers = containers ?? lastContainers else { return }
    let isFirstPass = !hasSeenContainers
    hasSeenContainers = true
    for container in containers where !state.tasks.has(container.task) && orphans[container.task] == nil {
      orphans[container.task] = wasAway || isFirstPass ? .retained(since: now) : .abandoned
    }
    orphans.removeAll { task, _ in !containers.contains { $0.task == task } }
  }

  /// The process stood still for so long, or its machine was suspended: what waits here has not waited meanwhile.
  mutating func passOver(_ pause: Duration) {
    for task in leavingSince.keys { leavingSince.update(task) { $0 = $0 + pause } }
    for (task, orphan) in orphans {
      if case .retained(let since) = orphan { orphans[task] = .retained(since: since + pause) }
    }
  }

  /// Whether stranded containers have to wait until the load balancer tells which of them it has, or that it is away:
  /// its driver looks at it from the start.
  func awaitsBalancer(_ state: State, at now: Instant) -> Bool {
    guard state.nodes[node, \.description.runsBalancer] == true, balancing == nil, balancer == nil,
      !isUnavailable("balancer")
    else { return false }
    return orphans.values.contains { orphan in
      guard case .retained(let since) = orphan else { return false }
      return now - since < Self.balancerPatience
    }
  }

  /// The unwanted containers that have to serve on, by what the other nodes say that were heard lately. While
  /// the node is away and for a moment after that they all have to: what it has missed comes in step by step, and on the
  /// way there may have been times when few were wanted.
  mutating func orphansNeeded(
    _ state: State, others: [Report], isCatchingUp: Bool, at now: Instant
  ) -> Orphans {
    var needed = Orphans()
    guard !dropsOrphans, let containers, orphans.values.contains(where: { $0 != .abandoned }) else {
      return needed
    }
    let own = taskReports(state)
    let reports = own + others.flatMap(\.tasks)
    let here = own.filter { !state.tasks.has($0.task) && $0.phase == .serving }
    let elsewhere = retainedElsewhere(state, others, isCatchingUp: isCatchingUp)
    for (name, service) in state.services {
      let working = reports.compactMap { report in
        report.phase.doesItsWork(in: service.specification) ? state.tasks[report.task] : nil
      }.filter { $0.service == name }
      let missing = emptyPlaces(of: service, besides: working, state)
      guard missing > 0 || isCatchingUp else { continue }
      // Of all in the cluster the newest stay: each node comes to the same list, and keeps what is its own. All of them
      // could leave no slot free for a service that stops first, and so keep each other.
      let candidates = service.specification.mode == .global ? here : here + elsewhere
      let serving = Set(
        candidates.filter { name.named($0.name) }.map(\.task).sorted()
          .suffix(isCatchingUp || planted(.leftoversKeepAll) ? .max : missing))
      // A load balancer that does not answer may well work on: its containers count for nobody else, and stay.
      let staysAll = isUnavailable("balancer")
      needed[name] = containers.filter {
        name.named($0.name) && (serving.contains($0.task) || staysAll) && isRetained($0, at: now)
          && servesOn($0, state)
      }
    }
    return needed
  }

  /// How many of a service's places nobody fills, beyond those that an update may leave empty. Of a global service each
  /// node has one, and looks after its own, also while others take it for lost.
  private func emptyPlaces(of service: ServiceState, besides working: [Task], _ state: State) -> Int {
    if service.specification.mode == .global {
      guard let own = state.nodes[node], own.availability == .active,
        own.satisfies(service.specification.placement.constraints), service.replacement.replaceable == 0
      else { return 0 }
      return working.contains { $0.node == node } ? 0 : 1
    }
    let desired = state.desiredTasks(of: service)
    // While one task takes over from another there are two in one place, and one of them is about to go.
    let filled = planted(.takeoverCountsTwice) ? working.count : Set(working.map(\.slot)).count
    return desired - min(desired, service.replacement.replaceable) - filled
  }

  /// What serves on other nodes though it is no longer wanted, as they say who know that it is not: before that they
  /// spoke of a task, and may give it up.
  private mutating func retainedElsewhere(
    _ state: State, _ others: [Report], isCatchingUp: Bool
  ) -> [TaskReport] {
    var retained: [TaskReport] = []
    var known = SortedMap<TaskID, Index>()
    for report in others {
      for task in report.tasks where !state.tasks.has(task.task) {
        let since = undesiredElsewhere[task.task] ?? state.appliedIndex
        known[task.task] = since
        if task.phase == .serving, report.appliedIndex >= since || planted(.tasksTakenForStranded) {
          retained.append(task)
        }
      }
    }
    // What this node does not know yet may be a task.
    undesiredElsewhere = isCatchingUp ? SortedMap() : known
    return retained
  }

  /// What a leader gives up too early its node would keep if it could: both have to be wrong.
  private var dropsOrphans: Bool {
    planted(.leftoversDropped) || planted(.stoppedBeforeServing) || planted(.rolloutAllAtOnce)
  }

  private func isRetained(_ container: ContainerObservation, at now: Instant) -> Bool {
    guard case .retained(let since)? = orphans[container.task] else { return false }
    return now - since < Self.retentionLimit
  }

  /// Whether a stranded container still does its work.
  func servesOn(_ container: ContainerObservation, _ state: State) -> Bool {
    guard container.isHealthy, orphans[container.task].map({ $0 != .abandoned }) == true,
      !attempts.isUnderWay(.container(container.name)), drained[container.task] != .awaitingRemoval,
      let description = state.nodes[node]?.description,
      let (name, service) = state.services.first(where: { name, _ in name.named(container.name) }),
      // A cache that the log does not know gets no purges, and a port of the node has one owner.
      !state.isCache(name), !isDetached(container, state),
      !state.predatesRestore(container.task, ofStack: name.stack)
    else { return false }
    let ports = service.specification.template.ports
    guard !ports.contains(where: { $0.mode == .host }) else { return false }
    let balanced = ports.filter { $0.mode == .balanced }
    guard description.runsBalancer, !balanced.isEmpty else { return true }
    return balanced.contains { hasTraffic(container.task, $0) }
  }

  /// Whether the load balancer has a container, or is being told to: one that it has left out may be ending. What it was
  /// told counts, and before this process told it anything, what it has; after each change it checks all servers anew,
  /// and shows none for a moment.
  func hasTraffic(_ task: TaskID, _ port: Port) -> Bool {
    let name = Balancing.serverName(task, port)
    if attempts.balancing?.has(name) == true { return true }
    guard let balancing else { return balancer?.serving.contains(name) == true }
    return balancing.has(name)
  }
}

/// How a container came to be no longer wanted.
enum Orphan: Hashable, Sendable {
  /// While its node was in touch with the leader.
  case abandoned
  /// While its node was away; `since`: when it found out.
  case retained(since: Instant)
}

extension TaskReport.Phase {
  fileprivate func doesItsWork(in service: Service) -> Bool {
    switch self {
    case .serving: true
    case .ended(let succeeded, _): service.isOver(succeeded: succeeded)
    case .preparing, .starting, .healthy, .unhealthy: false
    }
  }
}

extension Balancing {
  fileprivate func has(_ server: String) -> Bool {
    frontends.contains { $0.servers.contains { $0.name == server } }
  }
}

extension ContainerObservation {
  var isHealthy: Bool { condition == .running && (health == .healthy || health == .unchecked) }
}

extension ServiceName {
  /// Whether a container is named after the service, its slot and its task: it was made for one of its tasks.
  func named(_ container: String) -> Bool {
    let prefix = "\(stack)_\(service)."
    return container.hasPrefix(prefix)
      && container.utf8.dropFirst(prefix.utf8.count).count { $0 == UInt8(ascii: ".") } == 1
  }
}
