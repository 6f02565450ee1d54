import Cluster
import Raft

/// Derives the reports of a node's own tasks. Equal reporters give equal reports.
struct TaskReporter: Equatable, Sendable {
  let tasks: [OwnTask]
  let containers: [ContainerObservation]
  let startedJobs: SortedMap<TaskID, StartedJob>
  let launchFailures: SortedMap<TaskID, FailureText>
  let closedPorts: SortedMap<TaskID, [Int]>
  /// The feature level allows `TaskReport.container`.
  let namesContainers: Bool
  let runsBalancer: Bool
  /// The tasks on the cluster network.
  let attached: [TaskID]
  /// The load balancer's servers that are up; nil while it cannot be seen.
  let serving: [String]?
  /// See `ClosedPorts.tolerated`.
  let tolerated: [String]
  let listeningElsewhere: [TaskID]
  /// See `ClosedPorts.unreachable`.
  let unreachable: SortedMap<TaskID, [String]>
  /// See `UnhealthyTasks.avoided`. Nil if the feature level does not allow the fields about such tasks and about listeners.
  let avoided: [TaskID]?

  /// By task.
  var reports: [TaskReport] {
    tasks.map { own in
      let container = containers.first { $0.task == own.id } ?? startedJobs[own.id]?.container
      var report = TaskReport(task: own.id, name: own.containerName, phase: phase(of: own, container))
      if container?.isHealthy == true { report.closedPorts = closedPorts[own.id] ?? [] }
      if namesContainers { report.container = container?.container ?? "" }
      if let avoided, container?.mayRecover == true, report.phase == .unhealthy {
        report.wasHealthy = true
        report.isLastResort = !avoided.contains(own.id)
      }
      if avoided != nil, let container,
        !report.closedPorts.isEmpty || report.phase == .unhealthy || unreachable.has(own.id)
      {
        report.strayListeners =
          unreachable[own.id] ?? container.strayListeners(expecting: own.balancedPorts.map(\.target))
        report.listensElsewhere = report.phase == .healthy && listeningElsewhere.contains(own.id)
      }
      if avoided != nil, report.phase == .serving, let open = container?.listeners?.map(\.port) {
        let main = own.balancedPorts.map(\.target)
        if open.contains(where: main.contains) {
          report.sidePorts = Array(Set(open).subtracting(main).sorted().prefix(16))
        }
      }
      return report
    }
  }

  private func phase(of own: OwnTask, _ container: ContainerObservation?) -> TaskReport.Phase {
    let task = own.task
    if task.isDone, !(container?.hasExited ?? false) || !task.hasFailed {
      return .ended(succeeded: !task.hasFailed, message: "")
    }
    // The engine may have started it and then lost the connection, so the container's state takes precedence.
    let wasStarted = container.map { $0.condition != .created } ?? false
    if let message = launchFailures[task.id], !wasStarted {
      return .ended(succeeded: false, message: message)
    }
    guard let container else { return .preparing }
    switch container.condition {
    case .created: return .preparing
    case .exited(let code, let outOfMemory, let message):
      let why = outOfMemory ? "out of memory" : message.isEmpty ? "ended with code \(code)" : message
      return .ended(succeeded: code == 0 && !outOfMemory, message: why)
    case .running:
      switch container.health {
      case .starting: return .starting
      case .unhealthy: return .unhealthy
      case .healthy, .unchecked: return isServing(own) && !unreachable.has(own.id) ? .serving : .healthy
      }
    }
  }

  /// Whether traffic reaches the task: every server that stands for it in the load balancer is up, or is
  /// no longer waited for.
  private func isServing(_ own: OwnTask) -> Bool {
    guard runsBalancer, let servers = own.publishedServers else {
      return true
    }
    if serving?.contains(own.server) != true, attached.contains(own.id) { return false }
    return servers.allSatisfy { server in
      serving.map { $0.contains(server) || tolerated.contains(server) } == true
    }
  }
}
