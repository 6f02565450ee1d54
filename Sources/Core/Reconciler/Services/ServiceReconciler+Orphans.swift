import Cluster
import Timing

// MARK: Retained orphans

/// A container without a task that must keep serving.
struct RetainedOrphan: Equatable, Sendable {
  let container: ContainerObservation
  /// The orphan's servers in the load balancer. A server that was left out is not added again.
  let servers: [TaskServer]
}

/// An orphan is removed at once if this node was in contact with the leader, which has checked that enough
/// other tasks serve. A node that was disconnected learns of the removal later, when the replacements may be
/// gone too. Its orphans are retained: they keep serving until enough desired tasks do, on any node. The
/// required number is the same as in an update (`UpdatePolicy.replaceable`).
extension ServiceReconciler {
  private static let balancerPatience = Duration.seconds(2)

  /// The longest that retained orphans serve, because their replacements may never become ready.
  private static let retentionLimit = Duration.seconds(300)

  /// Whether retained orphans must wait for the load balancer's first observation or outage. Its driver polls
  /// it from the start.
  func awaitsBalancer(_ state: State, at now: Instant) -> Bool {
    guard state.nodes.runsBalancer(node), balancing == nil, balancer == nil, !isUnavailable("balancer") else {
      return false
    }
    return records.keys.contains { isRetained($0, forLessThan: Self.balancerPatience, at: now) }
  }

  /// The orphans that must keep serving, given the other nodes' recent reports. While the node is
  /// disconnected or catching up, all must: missed entries arrive in steps, and an intermediate state may
  /// need fewer tasks.
  mutating func orphansNeeded(_ pass: Pass, _ state: State) -> [RetainedOrphan] {
    let retained = (containers ?? []).filter {
      isRetained($0.task, forLessThan: Self.retentionLimit, at: pass.now)
    }
    guard !retained.isEmpty else { return [] }
    let own = taskReports(state)
    let here = own.filter { !state.tasks.has($0.task) && $0.phase == .serving }
    let elsewhere = pass.others.flatMap { $0.servingOrphans(in: state) }
    var needed: [ContainerObservation] = []
    for (name, service) in state.services where retained.contains(where: { $0.identity.service == name }) {
      let working = (own + pass.others.flatMap(\.tasks)).compactMap { report in
        report.phase.doesItsWork(in: service.specification) ? state.tasks[report.task] : nil
      }.filter { $0.service == name }
      let missing = emptyPlaces(of: service, besides: working, state)
      guard missing > 0 || pass.isCatchingUp else { continue }
      // Only the newest orphans in the cluster stay: every node computes the same list and keeps its own.
      // Keeping all could leave no slot free for a stop-first service, which would then never replace them.
      let candidates = service.specification.mode == .global ? here : here + elsewhere
      let serving = candidates.filter { $0.isOf(name) }.map(\.task).sorted()
        .suffix(pass.isCatchingUp ? .max : missing)
      // An unreachable load balancer may still route traffic. Its containers stay, though other nodes do not
      // count them.
      let staysAll = isUnavailable("balancer")
      needed += retained.filter {
        $0.identity.service == name && (serving.contains($0.task) || staysAll) && servesOn($0, state)
      }
    }
    return needed.map { RetainedOrphan(container: $0, servers: listedServers(of: $0.task)) }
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

  private func isRetained(_ task: TaskID, forLessThan limit: Duration, at now: Instant) -> Bool {
    guard case .retained(let since)? = records[task]?.stage else { return false }
    return now - since < limit
  }

  /// Whether a container is a retained orphan that still serves.
  func servesOn(_ container: ContainerObservation, _ state: State) -> Bool {
    let name = container.identity.service
    guard container.isHealthy, case .retained? = records[container.task]?.stage,
      let runsBalancer = state.nodes[node]?.description.runsBalancer, let service = state.services[name],
      // A cache that the log does not know gets no purges, and a port of the node has one owner.
      !state.isCache(name), !isDetached(container, state), !state.hasStopped(container.task, of: name)
    else { return false }
    let ports = service.specification.visitorPorts
    guard !ports.contains(where: { $0.mode == .host }) else { return false }
    let balanced = ports.filter(\.isProxied)
    guard runsBalancer, !balanced.isEmpty else { return true }
    let orphan = RetainedOrphan(container: container, servers: listedServers(of: container.task))
    return balanced.contains { orphan.target(behind: $0, of: service) != nil }
  }

  /// The servers with which the load balancer has a container, or is being configured with it. The applied configuration
  /// takes precedence over the observed one, because after each change the balancer checks all servers again and briefly
  /// shows none.
  func listedServers(of task: TaskID) -> [TaskServer] {
    let applied = balancing?.taskServers ?? balancer?.serving ?? []
    let own = (applied + (attempts.balancing?.taskServers ?? [])).filter { $0.task == task }
    // An orphan with a closed port serves nobody there, and must not displace one that does.
    return Set(own).subtracting(balancer?.closed ?? []).sorted()
  }
}

extension RetainedOrphan {
  /// The container's port for the requests to one of its service's present ports or routes; nil if it gets none of them.
  /// It may be another port than that of the present version.
  func target(behind port: Port, of service: ServiceState) -> Int? {
    let listed = servers.filter { $0.published == port.published }.map(\.target)
    // Routes to several ports share one published port, so the revision has to tell them apart.
    let expected = (service.routedPort(port, of: container.identity.revision) ?? port).target
    if listed.contains(expected) { return expected }
    let sharing = service.specification.visitorPorts.filter { $0.isProxied && $0.published == port.published }
    return sharing == [port] ? listed.first : nil
  }
}

extension Report {
  /// The node's retained orphans. A removed task that the node still reports as a task does not count, because the node
  /// may yet stop it. Only a task's report names its container.
  fileprivate func servingOrphans(in state: State) -> [TaskReport] {
    tasks.filter { $0.phase == .serving && $0.container.isEmpty && !state.tasks.has($0.task) }
  }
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
