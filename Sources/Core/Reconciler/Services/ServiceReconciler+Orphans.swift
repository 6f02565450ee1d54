import Cluster
import Raft

// MARK: Orphans: containers without a task in the log

/// An orphan is removed at once if this node was in contact with the leader, which has checked that enough
/// other tasks serve. A node that was disconnected learns of the removal later, when the replacements may be
/// gone too. Its orphans are retained: they keep serving until enough desired tasks do, on any node. The
/// required number is the same as in an update (`UpdatePolicy.replaceable`).
extension ServiceReconciler {
  /// By service.
  typealias Orphans = SortedMap<ServiceName, [ContainerObservation]>

  private static let balancerPatience = Duration.seconds(2)

  /// The longest that retained orphans serve, because their replacements may never become ready.
  private static let retentionLimit = Duration.seconds(300)

  /// Records new orphans. Those that appeared while the node was disconnected, or this process was not
  /// running, are retained.
  mutating func noteOrphans(_ state: State, wasAway: Bool, at now: Instant) {
    guard let containers = containers ?? lastContainers else { return }
    let isFirstPass = !hasSeenContainers
    hasSeenContainers = true
    for container in containers where !state.tasks.has(container.task) && orphans[container.task] == nil {
      orphans[container.task] = wasAway || isFirstPass ? .retained(since: now) : .abandoned
    }
    orphans.removeAll { task, _ in !containers.contains { $0.task == task } }
  }

  /// Excludes a pause of the process, or a suspension of the machine, from the timeouts.
  mutating func passOver(_ pause: Duration) {
    for task in leavingSince.keys { leavingSince.update(task) { $0 = $0 + pause } }
    for (task, orphan) in orphans {
      if case .retained(let since) = orphan { orphans[task] = .retained(since: since + pause) }
    }
  }

  /// Whether retained orphans must wait for the load balancer's first observation or outage. Its driver polls
  /// it from the start.
  func awaitsBalancer(_ state: State, at now: Instant) -> Bool {
    guard !orphans.isEmpty, state.nodes.runsBalancer(node), balancing == nil,
      balancer == nil,
      !isUnavailable("balancer")
    else { return false }
    return orphans.values.contains { orphan in
      guard case .retained(let since) = orphan else { return false }
      return now - since < Self.balancerPatience
    }
  }

  /// The orphans that must keep serving, given the other nodes' recent reports. While the node is
  /// disconnected or catching up, all must: missed entries arrive in steps, and an intermediate state may
  /// need fewer tasks.
  mutating func orphansNeeded(
    _ state: State, others: [Report], isCatchingUp: Bool, at now: Instant
  ) -> Orphans {
    var needed = Orphans()
    guard let containers, orphans.values.contains(where: { $0 != .abandoned }) else { return needed }
    let own = taskReports(state)
    let elsewhere = retainedElsewhere(state, others, isCatchingUp: isCatchingUp)
    let retained = containers.filter { isRetained($0, at: now) }
    let here = own.filter { !state.tasks.has($0.task) && $0.phase == .serving }
    for name in state.services.keys where retained.contains(where: { name.named($0.name) }) {
      guard let service = state.services[name] else { continue }
      let working = (own + others.flatMap(\.tasks)).compactMap { report in
        report.phase.doesItsWork(in: service.specification) ? state.tasks[report.task] : nil
      }.filter { $0.service == name }
      let missing = emptyPlaces(of: service, besides: working, state)
      guard missing > 0 || isCatchingUp else { continue }
      // Only the newest orphans in the cluster stay: every node computes the same list and keeps its own.
      // Keeping all could leave no slot free for a stop-first service, which would then never replace them.
      let candidates = service.specification.mode == .global ? here : here + elsewhere
      let serving = Set(
        candidates.filter { name.named($0.name) }.map(\.task).sorted()
          .suffix(isCatchingUp ? .max : missing))
      // An unreachable load balancer may still route traffic. Its containers stay, though other nodes do not
      // count them.
      let staysAll = isUnavailable("balancer")
      needed[name] = retained.filter {
        (serving.contains($0.task) || staysAll) && name.named($0.name) && servesOn($0, state)
      }
    }
    return needed
  }

  /// The number of unfilled places beyond those that an update may leave empty. For a global service each
  /// node counts only its own place, even while it is marked lost.
  private func emptyPlaces(of service: ServiceState, besides working: [DesiredTask], _ state: State) -> Int {
    if service.specification.mode == .global {
      guard let own = state.nodes[node], own.availability == .active,
        own.satisfies(service.specification.placement.constraints), service.replacement.replaceable == 0
      else { return 0 }
      return working.contains { $0.node == node } ? 0 : 1
    }
    let desired = state.desiredTasks(of: service)
    // While one task takes over from another there are two in one place, and one of them is about to go.
    let filled = Set(working.map(\.slot)).count
    return desired - min(desired, service.replacement.replaceable) - filled
  }

  /// The serving orphans of other nodes. A report counts only once its node has applied the removal: before
  /// that it describes a task, which the node may yet stop.
  private mutating func retainedElsewhere(
    _ state: State, _ others: [Report], isCatchingUp: Bool
  ) -> [TaskReport] {
    var retained: [TaskReport] = []
    var known = SortedMap<TaskID, Index>()
    for report in others {
      for task in report.tasks where !state.tasks.has(task.task) {
        let since = undesiredElsewhere[task.task] ?? state.appliedIndex
        known[task.task] = since
        if task.phase == .serving, report.appliedIndex >= since {
          retained.append(task)
        }
      }
    }
    // While this node catches up, an unknown container may belong to a task.
    undesiredElsewhere = isCatchingUp ? SortedMap() : known
    return retained
  }

  private func isRetained(_ container: ContainerObservation, at now: Instant) -> Bool {
    guard case .retained(let since)? = orphans[container.task] else { return false }
    return now - since < Self.retentionLimit
  }

  /// Whether a retained orphan still serves.
  func servesOn(_ container: ContainerObservation, _ state: State) -> Bool {
    guard container.isHealthy, orphans[container.task].map({ $0 != .abandoned }) == true,
      !attempts.isUnderWay(.container(container.name)), drained[container.task] != .awaitingRemoval,
      let runsBalancer = state.nodes[node]?.description.runsBalancer,
      let name = state.services.keys.first(where: { $0.named(container.name) }),
      let service = state.services[name],
      // A cache that the log does not know gets no purges, and a port of the node has one owner.
      !state.isCache(name), !isDetached(container, state),
      !state.hasStopped(container.task, of: name)
    else { return false }
    let ports = service.specification.visitorPorts
    guard !ports.contains(where: { $0.mode == .host }) else { return false }
    let balanced = ports.filter(\.isProxied)
    guard runsBalancer, !balanced.isEmpty else { return true }
    return balanced.contains { port in
      hasTraffic(container.task, port)
        || server(of: container, in: service, at: port.published, or: service.specification.routes) != nil
    }
  }

  /// A container's server behind a published port or one of these routes, whichever port it listens on.
  func server(
    of container: ContainerObservation, in service: ServiceState, at published: Int?, or routes: [HostRoute]
  ) -> Balancing.Server? {
    let locations = routes.map(\.location)
    let frontends = ((attempts.balancing?.frontends ?? []) + (balancing?.frontends ?? [])).filter {
      $0.port == published || $0.routes.contains { locations.contains($0.location) }
    }
    let configured = frontends.flatMap(\.servers).first { $0.name.hasPrefix("\(container.task)_") }
    guard configured == nil, balancing == nil, let observed = balancer?.serving else { return configured }
    // A restarted manager knows only the servers' names. The revisions tell which ports this frontend has led to.
    let ports = service.revisions.reversed().flatMap { revision in
      revision.template.ports.filter { $0.isProxied && $0.published == published }
        + revision.routes.filter { locations.contains($0.location) }.map {
          Port(target: $0.port, published: HostRoute.httpsPort)
        }
    }
    return ports.compactMap(container.server).first { observed.contains($0.name) }
  }

  /// Whether the load balancer has a container, or is being configured with it; one that was left out may be
  /// stopping. The applied configuration takes precedence over the observed one, because after each change
  /// the balancer checks all servers again and briefly shows none.
  func hasTraffic(_ task: TaskID, _ port: Port) -> Bool {
    let name = Balancing.serverName(task, port)
    if attempts.balancing?.has(name) == true { return true }
    guard let balancing else { return balancer?.serving.contains(name) == true }
    return balancing.has(name)
  }
}

/// How a container became an orphan.
enum Orphan: Hashable, Sendable {
  /// While its node was in touch with the leader.
  case abandoned
  /// While its node was disconnected; `since` is when the node found out.
  case retained(since: Instant)
}

extension State {
  /// Whether a task was placed before an operation stopped its service.
  func hasStopped(_ task: TaskID, of name: ServiceName) -> Bool {
    predatesRestore(task, ofStack: name.stack) || mayPredate(task, services[name]?.stoppedAt ?? 0)
  }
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
