import Cluster
import Timing

/// Derives the reports of a node's own tasks. Equal reporters give equal reports.
struct TaskReporter: Equatable, Sendable {
  let tasks: [OwnTask]
  let containers: [ContainerObservation]
  let records: SortedMap<TaskID, LocalTask>
  let runsBalancer: Bool
  /// The tasks on the cluster network.
  let attached: [TaskID]
  /// The load balancer's servers that are up; nil while it cannot be seen.
  let serving: [TaskServer]?
  /// The awaited ports, by task: see `InternalPorts.awaited`.
  let awaitedPorts: SortedMap<TaskID, [Int]>

  /// The reports, sorted by task.
  var reports: [TaskReport] {
    tasks.map { own in
      // A report may precede the first pass on its state.
      let record = records[own.id] ?? LocalTask()
      let container = containers.first { $0.task == own.id } ?? record.job?.container
      var report = TaskReport(task: own.id, name: own.containerName, phase: phase(of: own, record, container))
      report.identity = own.task.identity
      guard let container else { return report }
      if container.isHealthy { report.closedPorts = record.ports.overdue }
      report.container = container.container
      addHealth(of: container, record, to: &report)
      addListeners(of: container, own, record.ports, to: &report)
      return report
    }
  }

  private func addHealth(of container: ContainerObservation, _ record: LocalTask, to report: inout TaskReport)
  {
    report.awaitsOwnCheck = container.hasPassedEarly || container.hasFailedAfterEarlyPass
    guard container.mayRecover, report.phase == .unhealthy else { return }
    report.wasHealthy = true
    report.isLastResort = !record.stage.isAvoided
    report.isHung = container.isHung
  }

  private func addListeners(
    of container: ContainerObservation, _ own: OwnTask, _ ports: PortWatch, to report: inout TaskReport
  ) {
    report.listensOnPort = container.listensOnPort
    report.listeningPorts = container.listeningPorts
    if report.phase == .healthy, let missing = awaitedPorts[own.id] {
      report.awaitsPorts = true
      report.missingPorts = missing
    }
    if !report.closedPorts.isEmpty || report.phase == .unhealthy || !ports.unreachable.isEmpty {
      report.strayListeners =
        ports.unreachable.isEmpty
        ? container.strayListeners(expecting: own.balancedPorts.map(\.target)) : ports.unreachable
      report.listensElsewhere = report.phase == .healthy && ports.listensElsewhere
    }
    if report.phase == .serving, let open = container.listeners?.map(\.port) {
      let main = own.balancedPorts.map(\.target)
      if open.contains(where: main.contains) {
        report.sidePorts = Array(Set(open).subtracting(main).sorted().prefix(16))
      }
    }
  }

  private func phase(of own: OwnTask, _ record: LocalTask, _ container: ContainerObservation?)
    -> TaskReport.Phase
  {
    let task = own.task
    if task.isDone, !(container?.hasExited ?? false) || !task.hasFailed {
      return .ended(succeeded: !task.hasFailed, message: "")
    }
    // The engine may have started it and then lost the connection, so the container's state takes precedence.
    let wasStarted = container.map { $0.condition != .created } ?? false
    if case .launchFailed(let message) = record.stage, !wasStarted {
      return .ended(succeeded: false, message: message)
    }
    guard let container else { return .preparing }
    switch container.condition {
    case .created: return .preparing
    case .exited(let code, let outOfMemory, let message):
      let why = outOfMemory ? "out of memory" : message.isEmpty ? "ended with code \(code)" : message
      return .ended(succeeded: code == 0 && !outOfMemory, message: why)
    case .running:
      // The engine ignores failures in the start period, but a task that has passed early has had visitors.
      if container.health == .unhealthy || container.earlyCheck == .refuted || container.isHung {
        return .unhealthy
      }
      guard container.isHealthy else { return .starting }
      let lacksPort = !record.ports.unreachable.isEmpty || awaitedPorts.has(own.id)
      return isServing(own, record.ports) && !lacksPort ? .serving : .healthy
    }
  }

  /// Whether traffic reaches the task: every server that stands for it in the load balancer is up, or is
  /// no longer waited for.
  private func isServing(_ own: OwnTask, _ ports: PortWatch) -> Bool {
    guard runsBalancer, let servers = own.publishedServers else { return true }
    let isAttached = attached.contains(own.id)
    guard let serving else { return servers.isEmpty && !isAttached }
    if isAttached, !serving.contains(TaskServer(behindServiceAddress: own.id)) { return false }
    return servers.allSatisfy { serving.contains($0) || ports.tolerated.contains($0) }
  }
}
