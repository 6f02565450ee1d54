import APIDocuments
import Cluster
import Manager
import Raft
import Timing

/// The updates of a deploy that began in a steady cluster. Any incident, failure or further request ends the comparison.
struct PlannedUpdate: Sendable {
  let index: Index
  let services: [ServiceName]
  /// The services for which the plan has announced that all tasks stop.
  let announced: [ServiceName]
  /// The announced services that have a single task, and have not been seen without it. With several tasks,
  /// the time that their images take decides whether all stop at once.
  var awaited: [ServiceName]
}

// MARK: `Invariant.plansComeTrue`: downtime

extension ClusterSimulation {
  /// Whether the nodes can carry out an update without a fault.
  func runsUndisturbed(_ state: State) -> Bool {
    guard canSchedule, !state.hasOperationOnTasks(besides: [.rollout]) else { return false }
    return machines.indices.allSatisfy { index in
      !machines[index].balancer.isFailing && !machines[index].balancer.isSlow
        && machines[index].containers.hung.isEmpty
        && !machines[index].containers.running.contains(where: machines[index].containers.isOverloaded)
    }
  }

  /// Whether no update is under way, and every task of a server serves, in fact and by the manager's reports.
  func isSteady(_ view: ClusterView) -> Bool {
    let state = view.state
    let serving = Set(view.reports.flatMap(\.report.tasks).filter { $0.phase == .serving }.map(\.task))
    return state.services.allSatisfy { name, service in
      let tasks = state.tasks(of: name)
      return service.startsOnce
        || !service.isUpdating && tasks.count == state.desiredTasks(of: service)
          && tasks.allSatisfy { serving.contains($0.id) && container(of: $0)?.isHealthy ?? false }
    }
  }

  mutating func watchUpdate(of updated: [ServiceName], in state: State, _ forecast: PlacementForecast) {
    let services = updated.filter { name in
      guard let service = state.services[name] else { return false }
      return !service.startsOnce && state.desiredTasks(of: service) > 0 && !state.tasks(of: name).isEmpty
    }
    guard !services.isEmpty else { return }
    let announced = services.filter { name in
      (forecast.downtime ?? []).contains { $0.service == name.description && $0.port == nil }
    }
    let single = announced.filter {
      state.services[$0]?.specification.mode == .replicated(1) && state.tasks(of: $0).count == 1
    }
    plans.update = PlannedUpdate(
      index: state.appliedIndex, services: services, announced: announced, awaited: single)
  }

  mutating func followUpdate(in state: State) {
    guard var update = plans.update else { return }
    plans.update = nil
    guard invariants.changes.lastRequest <= update.index, runsUndisturbed(state),
      update.services.allSatisfy({ hasNoFailure($0, in: state) })
    else { return }
    for name in update.services
    where !state.tasks(of: name).contains(where: { container(of: $0)?.isHealthy ?? false }) {
      guard update.announced.contains(name) else {
        return violate(.plansComeTrue, "no task of \(name) works during its update, unannounced by the plan")
      }
      update.awaited.removeAll { $0 == name }
    }
    guard !update.services.contains(where: { state.services[$0]?.isUpdating ?? false }) else {
      plans.update = update
      return
    }
    plans.tally.updates += 1
    if let name = update.awaited.first {
      violate(.plansComeTrue, "the plan has announced a downtime of \(name), which had none")
    }
  }

  /// A plan assumes that the new version works.
  private func hasNoFailure(_ name: ServiceName, in state: State) -> Bool {
    guard let rollout = state.services[name]?.rollout, rollout.failures == 0,
      rollout.phase == .updating || rollout.phase == .completed
    else { return false }
    return state.tasks(of: name).allSatisfy { task in
      guard let container = container(of: task) else { return task.revision == rollout.to }
      return !container.hasExited && container.health != .unhealthy && !container.isOnLoopback
    }
  }

  private func container(of task: DesiredTask) -> ContainerObservation? {
    guard let index = machines.indices.first(where: { machines[$0].name == task.node }) else { return nil }
    return machines[index].containers.running.first { $0.task == task.id }
  }
}
