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

  /// By the server's name. An entry outlasts a reload, after which the load balancer briefly knows nothing.
  fileprivate var closures = SortedMap<String, Closure>()
  fileprivate var hasSeenBalancer = false
  /// The published ports that have been closed for longer than a start usually takes.
  fileprivate(set) var overdue = SortedMap<TaskID, [Int]>()
  /// The servers that their tasks no longer wait for.
  fileprivate(set) var tolerated: [String] = []
}

extension ServiceReconciler {
  private static let portPatience = Duration.seconds(10)
  /// For a task without any open port, and for a port that the previous revision serves.
  private static let longPortPatience = Duration.seconds(60)

  mutating func noteClosedPorts(_ pass: Pass, _ state: State) {
    guard let balancer else { return }
    var next = ClosedPorts()
    next.hasSeenBalancer = true
    defer { closedPorts = next }
    guard !balancer.closed.isEmpty || !closedPorts.closures.isEmpty else { return }
    let fresh = ClosedPorts.Closure(since: closedPorts.hasSeenBalancer ? pass.now : nil)
    let reports = taskReports(state) + pass.others.flatMap(\.tasks)
    for task in ownTasks(state).map(\.task) {
      let ports = state.services[task.service]?.balancedPorts(of: task.revision) ?? []
      let closed = ports.compactMap { port -> (port: Int, server: String, closure: ClosedPorts.Closure)? in
        let server = Balancing.serverName(task.id, port)
        guard !balancer.serving.contains(server) else { return nil }
        let closure = closedPorts.closures[server] ?? (balancer.closed.contains(server) ? fresh : nil)
        return closure.map { (port.published, server, $0) }
      }
      guard !closed.isEmpty else { continue }
      let served = portsOfPredecessors(of: task, in: reports, state)
      for (port, server, closure) in closed {
        next.closures[server] = closure
        guard closure.hasLasted(Self.portPatience, at: pass.now) else { continue }
        next.overdue[task.id] = (next.overdue[task.id] ?? []) + [port]
        let patience = patience(
          for: task, hasOpenPort: closed.count < ports.count, isServed: served.contains(port))
        if let patience, closure.hasLasted(patience, at: pass.now) { next.tolerated.append(server) }
      }
    }
  }

  /// How long a task waits for a closed port. Nil if it must not count as serving: it would replace a task that
  /// serves while it does not, or nothing shows that it works.
  private func patience(for task: Task, hasOpenPort: Bool, isServed: Bool) -> Duration? {
    if hasOpenPort { return isServed ? Self.longPortPatience : Self.portPatience }
    let passesCheck = (containers ?? lastContainers)?.first { $0.task == task.id }?.health == .healthy
    return passesCheck && !isServed ? Self.longPortPatience : nil
  }

  /// The published ports at which tasks serve that this one's revision replaces.
  private func portsOfPredecessors(of task: Task, in reports: [TaskReport], _ state: State) -> [Int] {
    guard state.services[task.service]?.revision == task.revision else { return [] }
    return reports.flatMap { report -> [Int] in
      guard report.phase == .serving, let other = state.tasks[report.task], other.service == task.service,
        other.revision != task.revision
      else { return [] }
      let ports = state.services[task.service]?.balancedPorts(of: other.revision) ?? []
      return ports.map(\.published).filter { !report.closedPorts.contains($0) }
    }
  }
}
