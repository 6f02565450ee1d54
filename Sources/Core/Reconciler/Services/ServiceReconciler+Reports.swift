import Cluster
import Timing

// MARK: Reports of containers

extension ServiceReconciler {
  /// Reports every container of the node, orphans included. While the engine is unreachable, tasks keep their
  /// last observed state.
  mutating func taskReports(_ state: State) -> [TaskReport] {
    let reporter = TaskReporter(
      tasks: ownTasks(state), containers: containers ?? lastContainers ?? [], records: records,
      runsBalancer: state.nodes.runsBalancer(node),
      attached: state.network?.attachments.keys ?? [], serving: balancer?.serving,
      awaitedPorts: internalPorts.awaited)
    let reports = ownReports.stableValue(for: reporter, \.reports)
    let orphans = orphanReports(state)
    return orphans.isEmpty ? reports : (reports + orphans).sorted { $0.task < $1.task }
  }

  private func orphanReports(_ state: State) -> [TaskReport] {
    guard let containers else { return [] }
    var reports: [TaskReport] = []
    for container in containers where !state.tasks.has(container.task) {
      // An orphan behind an unreachable load balancer does not count as serving.
      let serves = servesOn(container, state) && !isUnavailable("balancer")
      let phase: TaskReport.Phase =
        serves ? .serving : container.hasExited ? .ended(succeeded: false, message: "") : .starting
      var report = TaskReport(task: container.task, name: container.name, phase: phase)
      report.identity = container.identity
      report.isHung = container.isHung
      report.listensOnPort = container.listensOnPort
      report.listeningPorts = container.listeningPorts
      reports.append(report)
    }
    // A successor or an operation also waits for a container that the engine is still to start.
    let launching = attempts.compactMapUnderWay {
      if case .runTask(let launch) = $0 { launch.task } else { nil }
    }
    for task in launching where !state.tasks.has(task.id) && !reports.contains(where: { $0.task == task.id })
    {
      var report = TaskReport(task: task.id, name: task.containerName, phase: .preparing)
      report.identity = task.identity
      reports.append(report)
    }
    return reports
  }
}
