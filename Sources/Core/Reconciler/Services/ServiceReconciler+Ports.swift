import Cluster
import Raft

// MARK: Published ports on which nothing listens

/// The published ports at which the node's healthy tasks accept no connections.
///
/// Swarm looks only at the health check. A task here also waits for its ports, so that an update does not replace
/// working tasks by ones that are still starting, but not forever for a port that the service does not use.
struct ClosedPorts: Sendable {
  fileprivate struct Closure: Hashable, Sendable {
    /// Nil if the port was closed before this process started.
    var since: Instant?

    func hasLasted(_ duration: Duration, at now: Instant) -> Bool {
      since.map { now - $0 >= duration } ?? true
    }
  }

  fileprivate struct StrayListeners: Hashable, Sendable {
    var sockets: [String]
    var since: Instant
  }

  /// By the server's name. An entry outlasts a reload, after which the load balancer briefly knows nothing.
  fileprivate var closures = SortedMap<String, Closure>()
  fileprivate var hasSeenBalancer = false
  /// Of the tasks with a closed port. A change shows that the program is still starting.
  fileprivate var strays = SortedMap<TaskID, StrayListeners>()
  /// For each unfinished rollout, the published ports at which the replaced tasks were last seen serving. A `stop-first`
  /// update stops the only one before its successor starts.
  fileprivate var served = SortedMap<ServiceName, [Int]>()
  /// The new tasks of updates that have opened their internal ports only on an address such as 127.0.0.1, with those sockets.
  fileprivate(set) var unreachable = SortedMap<TaskID, [String]>()
  /// For each unfinished rollout, the last `TaskReport.sidePorts` of the replaced tasks.
  fileprivate var sidePorts = SortedMap<ServiceName, [Int]>()
  /// See `TaskReport.listensElsewhere`.
  fileprivate(set) var listeningElsewhere: [TaskID] = []
  /// The published ports that have been closed for longer than a start usually takes.
  fileprivate(set) var overdue = SortedMap<TaskID, [Int]>()
  /// The servers that their tasks no longer wait for.
  fileprivate(set) var tolerated: [String] = []
}

extension ServiceReconciler {
  private static let portPatience = Duration.seconds(10)
  /// For a task without any open port, a port that the previous revision serves, and a program that listens elsewhere.
  private static let longPortPatience = Duration.seconds(60)
  /// For a program that passes its health check, and has opened the right port on the wrong address. Without a check it
  /// may still be starting: the entrypoints of some databases first run a server on 127.0.0.1.
  private static let wrongAddressPatience = Duration.seconds(10)
  /// Linux gives these to programs that ask for any port, as JMX and Erlang do while they start.
  private static let ephemeralPorts = 32_768...60_999

  mutating func noteClosedPorts(_ pass: Pass, _ state: State) {
    guard let balancer else { return }
    var next = ClosedPorts()
    next.hasSeenBalancer = true
    let unfinished = state.services.filter {
      $0.1.isUpdating || $0.1.rollout?.isPaused == true
    }
    notePredecessors(of: unfinished, in: &next, pass, state)
    for (name, service) in unfinished {
      noteInternalPorts(of: name, service, in: &next, state, at: pass.now)
    }
    defer { closedPorts = next }
    guard !balancer.closed.isEmpty || !closedPorts.closures.isEmpty else { return }
    let fresh = ClosedPorts.Closure(since: closedPorts.hasSeenBalancer ? pass.now : nil)
    for task in ownTasks(state).map(\.task) {
      guard let service = state.services[task.service] else { continue }
      let ports = service.balancedPorts(of: task.revision)
      let closed = ports.compactMap { port -> (port: Int, server: String, closure: ClosedPorts.Closure)? in
        let server = Balancing.serverName(task.id, port)
        guard !balancer.serving.contains(server) else { return nil }
        let closure = closedPorts.closures[server] ?? (balancer.closed.contains(server) ? fresh : nil)
        return closure.map { (port.published, server, $0) }
      }
      guard !closed.isEmpty else { continue }
      var container = (containers ?? lastContainers)?.first { $0.task == task.id }
      // A slow starter may open such ports long before its main one.
      let side = next.sidePorts[task.service] ?? []
      container?.listeners?.removeAll { socket in
        !ports.contains { $0.target == socket.port }
          && (side.contains(socket.port) || Self.ephemeralPorts.contains(socket.port))
      }
      let sockets = container?.strayListeners(expecting: ports.map(\.target)) ?? []
      let isSettled =
        container.map { noteStrays(sockets, of: $0, expecting: ports.map(\.target), in: &next, at: pass.now) }
        == true
      let isCurrent = task.revision == service.revision
      let evidence = PortEvidence(
        hasOpenPort: closed.count < ports.count, passesCheck: container?.health == .healthy,
        hasStrays: !sockets.isEmpty, isUpdate: isCurrent && service.rollout?.phase == .updating,
        served: isCurrent ? next.served[task.service] : nil)
      for (port, server, closure) in closed {
        next.closures[server] = closure
        guard closure.hasLasted(Self.portPatience, at: pass.now) else { continue }
        next.overdue[task.id] = (next.overdue[task.id] ?? []) + [port]
        if let patience = Self.patience(for: port, evidence) {
          if closure.hasLasted(patience, at: pass.now) { next.tolerated.append(server) }
        } else if evidence.hasStrays, isSettled {
          next.listeningElsewhere.append(task.id)
        }
      }
    }
  }

  /// Returns whether the task has had these sockets for longer than a step of its start takes.
  private func noteStrays(
    _ sockets: [String], of container: ContainerObservation, expecting ports: [Int],
    in next: inout ClosedPorts, at now: Instant
  ) -> Bool {
    let since = closedPorts.strays[container.task].flatMap { $0.sockets == sockets ? $0.since : nil } ?? now
    next.strays[container.task] = .init(sockets: sockets, since: since)
    let isCertain = container.health == .healthy && !container.unreachableListeners(on: ports).isEmpty
    return now - since >= (isCertain ? Self.wrongAddressPatience : Self.longPortPatience)
  }

  /// The load balancer does not check the ports of a service behind Traefik or a cache, so its sockets are the only
  /// evidence. A declared port that is not open at all proves nothing: Traefik's label often names a dummy.
  private mutating func noteInternalPorts(
    of name: ServiceName, _ service: ServiceState, in next: inout ClosedPorts, _ state: State, at now: Instant
  ) {
    guard let rollout = service.rollout, rollout.to > rollout.from, service.differs(from: rollout.from),
      service.balancedPorts(of: service.revision).isEmpty
    else { return }
    for own in ownTasks(state) where own.task.service == name && own.task.revision == service.revision {
      guard let container = (containers ?? lastContainers)?.first(where: { $0.task == own.id }),
        container.isHealthy,
        state.network?.attachments.has(own.id) == true
      else { continue }
      let ports = service.specification.declaredProtocols.keys
      let sockets = container.unreachableListeners(on: ports)
      guard !sockets.isEmpty else { continue }
      next.unreachable[own.id] = sockets
      if noteStrays(sockets, of: container, expecting: ports, in: &next, at: now) {
        next.listeningElsewhere.append(own.id)
      }
    }
  }

  /// The facts about a task with a closed port.
  private struct PortEvidence {
    let hasOpenPort: Bool
    let passesCheck: Bool
    let hasStrays: Bool
    let isUpdate: Bool
    /// See `ClosedPorts.served`; nil if this process has seen no predecessor.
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

  /// Sets `served` and `sidePorts`.
  private mutating func notePredecessors(
    of unfinished: [(ServiceName, ServiceState)], in next: inout ClosedPorts, _ pass: Pass, _ state: State
  ) {
    guard !unfinished.isEmpty else { return }
    let serving = (taskReports(state) + pass.others.flatMap(\.tasks)).filter { $0.phase == .serving }
    for (name, service) in unfinished {
      let replaced = serving.compactMap { report -> (served: [Int], side: [Int])? in
        guard let task = state.tasks[report.task], task.service == name, task.revision != service.revision
        else { return nil }
        let ports = service.balancedPorts(of: task.revision).map(\.published)
        return ports.isEmpty ? nil : (ports.filter { !report.closedPorts.contains($0) }, report.sidePorts)
      }
      next.served[name] =
        replaced.isEmpty ? closedPorts.served[name] : Set(replaced.flatMap(\.served)).sorted()
      next.sidePorts[name] =
        replaced.isEmpty ? closedPorts.sidePorts[name] : Set(replaced.flatMap(\.side)).sorted()
    }
  }
}
