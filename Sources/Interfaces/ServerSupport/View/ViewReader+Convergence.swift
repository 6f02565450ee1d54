package import Cluster
import Timing

// Convergence: the condition that `tercet deploy` waits for.

extension ViewReader {
  /// Whether a service has converged: the desired number of tasks of its current revision is placed, each is
  /// ready according to a fresh report, no other task remains or is stopping, and no rollout is in progress.
  func isConverged(_ name: ServiceName, _ service: ServiceState, tasks all: [DesiredTask]) -> Bool {
    // A global service's task stays assigned to a lost node, and a finished task stays where it ran. Neither
    // counts on a node where no task is desired. Nor does a replaced task that is kept in case its lost node returns.
    let tasks = all.filter { task in
      guard let node = state.nodes[task.node] else { return true }
      guard case .global = service.specification.mode else {
        return node.health == .ready || !all.contains { $0.slot == task.slot && $0.id > task.id }
      }
      let isDesired = node.takesTasks && node.satisfies(service.specification.placement.constraints)
      return node.health == .ready && (!task.isDone || isDesired)
    }
    return service.rollout?.isMoving != true
      && tasks.count == state.desiredTasks(of: service)
      && tasks.allSatisfy { $0.revision == service.revision && isReady($0, service) }
      && !hasLeavingTasks(name)
  }

  /// Whether a task is ready: it gets traffic, or it is healthy and no traffic can be routed to it, or it was
  /// meant to run to completion and did.
  func isReady(_ task: DesiredTask, _ service: ServiceState) -> Bool {
    if task.isDone { return !task.hasFailed && service.specification.isOver(succeeded: true) }
    guard let report = report(of: task.id) else { return false }
    switch report.phase {
    case .serving: return true
    case .healthy: return !awaitsTraffic(task, service)
    case .ended(succeeded: true, _): return service.specification.isOver(succeeded: true)
    case .preparing, .starting, .unhealthy, .ended(succeeded: false, _): return false
    }
  }

  /// By stack: the present revision of each service that has a ready task of that revision. Jobs are left out.
  package var readyRevisions: [String: [ServiceName: UInt64]] {
    var ready: [String: [ServiceName: UInt64]] = [:]
    for task in state.tasks.values {
      guard let service = state.services[task.service], !service.isJob, task.revision == service.revision,
        isReady(task, service)
      else { continue }
      ready[task.service.stack, default: [:]][task.service] = task.revision
    }
    return ready
  }

  private func awaitsTraffic(_ task: DesiredTask, _ service: ServiceState) -> Bool {
    let isBalanced =
      !service.balancedPorts(of: task.revision).isEmpty
      || state.network?.attachments.has(task.id) == true
    return isBalanced && state.nodes[task.node]?.description.runsBalancer == true
  }
}
