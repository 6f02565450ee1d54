import Cluster
import Timing

// MARK: Published ports on which nothing listens

/// The published ports at which a healthy task accepts no connections.
///
/// Swarm looks only at the health check. A task here also waits for its ports, so that an update does not replace
/// working tasks by ones that are still starting, but not forever for a port that the service does not use.
struct PortWatch: Hashable, Sendable {
  fileprivate struct Closure: Hashable, Sendable {
    /// The time of the closure, or nil if the port was closed before this process started.
    var since: Instant?
    /// The port kept the healthy task from serving while its revision was the current one. A later deploy does not change that.
    var isDisqualifying = false

    func hasLasted(_ duration: Duration, at now: Instant) -> Bool {
      since.map { now - $0 >= duration } ?? true
    }
  }

  fileprivate struct StrayListeners: Hashable, Sendable {
    var sockets: [String]
    var since: Instant
  }

  /// An entry outlasts a reload, after which the load balancer briefly knows nothing.
  fileprivate var closures = SortedMap<TaskServer, Closure>()
  /// The program's other sockets. A change shows that it is still starting.
  fileprivate var strays: StrayListeners?
  /// The sockets of an update's new task that has opened its internal ports only on an address such as 127.0.0.1.
  fileprivate(set) var unreachable: [String] = []
  /// Whether the task listens elsewhere: see `TaskReport.listensElsewhere`.
  fileprivate(set) var listensElsewhere = false
  /// The published ports that have been closed for longer than a start usually takes.
  fileprivate(set) var overdue: [Int] = []
  /// The servers that the task no longer waits for.
  fileprivate(set) var tolerated: [TaskServer] = []
}

/// The ports of the tasks that a rollout replaces, as last seen. A `stop-first` update stops the only such task before its
/// successor starts.
struct ReplacedPorts: Hashable, Sendable {
  /// The published ports at which they served.
  fileprivate var served: [Int]
  /// The side ports: see `TaskReport.sidePorts`.
  fileprivate var side: [Int]
}

extension ServiceReconciler {
  private static let portPatience = Duration.seconds(10)
  /// The patience for a task without any open port, a port that the previous revision serves, and a program
  /// that listens elsewhere.
  private static let longPortPatience = Duration.seconds(60)
  /// The patience for a program that passes its health check, and has opened the right port on the wrong
  /// address. Without a check it may still be starting: the entrypoints of some databases first run a server
  /// on 127.0.0.1.
  private static let wrongAddressPatience = Duration.seconds(10)
  /// Linux gives these to programs that ask for any port, as JMX and Erlang do while they start.
  static let ephemeralPorts = 32_768...60_999

  /// Brings the `PortWatch` of each task up to date.
  mutating func watchPorts(of tasks: [OwnTask], _ pass: Pass, _ state: State) {
    guard let balancer else { return }
    defer { hasSeenBalancer = true }
    let unfinished = state.services.filter { $0.1.isUpdating || $0.1.rollout?.isPaused == true }
    noteReplacedPorts(of: unfinished, pass, state)
    for own in tasks {
      guard let last = records[own.id]?.ports else { continue }
      let isRollingOut = unfinished.contains { $0.0 == own.task.service }
      guard isRollingOut || !balancer.closed.isEmpty || last != PortWatch(),
        let service = state.services[own.task.service]
      else { continue }
      let container = (containers ?? lastContainers)?.first { $0.task == own.id }
      let next =
        own.balancedPorts.isEmpty && isRollingOut
        ? watchInternalPorts(of: own.task, in: service, container, after: last, state, at: pass.now)
        : watchBalancedPorts(of: own.task, in: service, container, after: last, balancer, at: pass.now)
      if next != last { records.update(own.id) { $0.ports = next } }
    }
  }

  private func watchBalancedPorts(
    of task: DesiredTask, in service: ServiceState, _ observed: ContainerObservation?, after last: PortWatch,
    _ balancer: BalancerObservation, at now: Instant
  ) -> PortWatch {
    var next = PortWatch()
    let ports = service.balancedPorts(of: task.revision)
    let fresh = PortWatch.Closure(since: hasSeenBalancer ? now : nil)
    let closed = ports.compactMap { port -> (server: TaskServer, closure: PortWatch.Closure)? in
      let server = TaskServer(task.id, at: port)
      guard !balancer.serving.contains(server) else { return nil }
      let closure = last.closures[server] ?? (balancer.closed.contains(server) ? fresh : nil)
      return closure.map { (server, $0) }
    }
    guard !closed.isEmpty else { return next }
    let targets = ports.map(\.target)
    // A slow starter may open such ports long before its main one.
    let side = replacedPorts[task.service]?.side ?? []
    var container = observed
    container?.listeners?.removeAll { socket in
      !targets.contains(socket.port)
        && (side.contains(socket.port) || Self.ephemeralPorts.contains(socket.port))
    }
    let sockets = container?.strayListeners(expecting: targets) ?? []
    var isSettled = false
    if let container {
      isSettled = Self.noteStrays(sockets, of: container, expecting: targets, after: last, in: &next, at: now)
    }
    let isCurrent = task.revision == service.revision
    // The pause of an update does not make its tasks any better.
    let isUpdate = service.rollout.map { $0.phase == .updating || $0.isPaused && $0.to > $0.from } ?? false
    let evidence = PortEvidence(
      hasOpenPort: closed.count < ports.count, passesCheck: container?.health == .healthy,
      hasStrays: !sockets.isEmpty, isUpdate: isCurrent && isUpdate,
      served: isCurrent ? replacedPorts[task.service]?.served : nil)
    for (server, var closure) in closed {
      let patience = Self.patience(for: server.published, evidence)
      if isCurrent { closure.isDisqualifying = patience == nil && evidence.passesCheck }
      next.closures[server] = closure
      guard closure.hasLasted(Self.portPatience, at: now) else { continue }
      next.overdue.append(server.published)
      if let patience, !closure.isDisqualifying {
        if closure.hasLasted(patience, at: now) { next.tolerated.append(server) }
      } else if evidence.hasStrays, isSettled {
        next.listensElsewhere = true
      }
    }
    return next
  }

  /// Returns whether the task has had these sockets for longer than a step of its start takes.
  private static func noteStrays(
    _ sockets: [String], of container: ContainerObservation, expecting ports: [Int], after last: PortWatch,
    in next: inout PortWatch, at now: Instant
  ) -> Bool {
    let since = last.strays.flatMap { $0.sockets == sockets ? $0.since : nil } ?? now
    next.strays = .init(sockets: sockets, since: since)
    let isCertain = container.health == .healthy && !container.unreachableListeners(on: ports).isEmpty
    return now - since >= (isCertain ? wrongAddressPatience : longPortPatience)
  }

  /// The load balancer does not check the ports of a service behind Traefik or a cache, so its sockets are the only
  /// evidence. A declared port that is not open at all proves nothing: Traefik's label often names a dummy.
  private func watchInternalPorts(
    of task: DesiredTask, in service: ServiceState, _ container: ContainerObservation?, after last: PortWatch,
    _ state: State, at now: Instant
  ) -> PortWatch {
    var next = PortWatch()
    guard let rollout = service.rollout, rollout.to > rollout.from, service.differs(from: rollout.from),
      task.revision == service.revision, let container, container.isHealthy,
      state.network?.attachments.has(task.id) == true
    else { return next }
    let ports = service.specification.declaredProtocols.keys
    let sockets = container.unreachableListeners(on: ports)
    guard !sockets.isEmpty else { return next }
    let isSettled = Self.noteStrays(sockets, of: container, expecting: ports, after: last, in: &next, at: now)
    next.unreachable = sockets
    next.listensElsewhere = isSettled
    return next
  }

  /// The facts about a task with a closed port.
  private struct PortEvidence {
    let hasOpenPort: Bool
    let passesCheck: Bool
    let hasStrays: Bool
    let isUpdate: Bool
    /// The served ports: see `ReplacedPorts.served`; nil if this process has seen no predecessor.
    let served: [Int]?
  }

  /// How long a task waits for a closed port. Nil if it must not count as serving: it would replace a task that
  /// serves while it does not, or nothing shows that it works.
  private static func patience(for port: Int, _ task: PortEvidence) -> Duration? {
    if task.hasOpenPort {
      guard task.served?.contains(port) == true else { return portPatience }
      return task.hasStrays ? nil : longPortPatience
    }
    // A health check runs inside the container, so it passes on 127.0.0.1 too.
    let losesTraffic = task.served.map { !$0.isEmpty } ?? (task.isUpdate && task.hasStrays)
    return task.passesCheck && !losesTraffic ? longPortPatience : nil
  }

  private mutating func noteReplacedPorts(
    of unfinished: [(ServiceName, ServiceState)], _ pass: Pass, _ state: State
  ) {
    replacedPorts.removeAll { name, _ in !unfinished.contains { $0.0 == name } }
    guard !unfinished.isEmpty else { return }
    let serving = (taskReports(state) + pass.others.flatMap(\.tasks)).filter { $0.phase == .serving }
    for (name, service) in unfinished {
      let replaced = serving.compactMap { report -> (served: [Int], side: [Int])? in
        guard let task = state.tasks[report.task], task.service == name, task.revision != service.revision
        else { return nil }
        let ports = service.balancedPorts(of: task.revision).map(\.published)
        return ports.isEmpty ? nil : (ports.filter { !report.closedPorts.contains($0) }, report.sidePorts)
      }
      guard !replaced.isEmpty else { continue }
      replacedPorts[name] = ReplacedPorts(
        served: Set(replaced.flatMap(\.served)).sorted(), side: Set(replaced.flatMap(\.side)).sorted())
    }
  }
}
