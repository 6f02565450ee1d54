import Cluster
import Timing

// MARK: Stopping containers

extension ServiceReconciler {
  /// The longest that a busy task may work off its requests.
  private static let busyDrainLimit = Duration.seconds(120)

  /// Takes the orphans that are not needed out of the load balancer, drains them, and removes them.
  mutating func stopOrphans(
    besides needed: [RetainedOrphan], _ pass: Pass, _ state: State, _ desired: inout [Action]
  ) {
    let runsBalancer = state.nodes.runsBalancer(node)
    for container in containers ?? [] {
      let task = container.task
      guard let record = records[task], record.stage.isOrphan,
        !needed.contains(where: { $0.container.task == task })
      else { continue }
      handle(.notNeeded, of: task)
      handle(
        runsBalancer && mayBeListed(task) ? .stillListed(at: pass.now) : .unlisted(at: pass.now), of: task)
      if case .draining(let since)? = records[task]?.stage {
        let limit = runsBalancer ? drainLimit(of: container, record, pass, state) : .zero
        if pass.now - since < limit {
          desired.append(.drainTask(task, containerName: container.name, timeout: limit))
        } else {
          handle(.drainEnded, of: task)
        }
      }
      if case .stopping? = records[task]?.stage {
        desired.append(.removeTask(task, containerName: container.name, stopGracePeriod: record.gracePeriod))
      }
    }
  }

  /// Whether a container may get traffic under the applied configuration, or under one that is in flight or has failed.
  /// Before this process has applied a configuration, the load balancer may have any container.
  private func mayBeListed(_ task: TaskID) -> Bool {
    guard let balancing else { return true }
    return balancing.contains(task) || attempts.balancing?.contains(task) ?? false
      || records[task]?.isPerhapsListed ?? false
  }

  /// How long an orphan's running requests are waited for. Every pass asks again, so a drain ends early when its task
  /// turns out to be hung, its successor goes, or something begins to wait for its end.
  ///
  /// Without a health check nobody would have stopped a busy task, so it gets more than its grace period.
  private mutating func drainLimit(
    of container: ContainerObservation, _ record: LocalTask, _ pass: Pass, _ state: State
  ) -> Duration {
    if container.isHung { return .zero }
    guard record.wasUnhealthy || container.mayRecover,
      let service = state.services[container.identity.service],
      !isAwaited(container, in: service, state), hasWorkingSuccessor(container, in: service, pass, state)
    else { return record.gracePeriod }
    return max(record.gracePeriod, Self.busyDrainLimit)
  }

  /// Whether a drain, an operation, an update or a successor waits for an orphan's end.
  private func isAwaited(_ container: ContainerObservation, in service: ServiceState, _ state: State) -> Bool
  {
    state.nodes[node]?.availability != .active
      || state.hasStopped(container.task, of: container.identity.service)
      || service.isUpdating && service.replacement.order == .stopFirst
      || !service.mayRunBesideFailedTask(listens: container.listensOnPort)
  }

  /// A successor that has never been healthy may need the container's room, volume or locks.
  mutating func hasWorkingSuccessor(
    _ container: ContainerObservation, in service: ServiceState, _ pass: Pass, _ state: State
  ) -> Bool {
    let elsewhere = service.specification.mode == .global ? [] : pass.others.flatMap(\.tasks)
    return (taskReports(state) + elsewhere).contains {
      $0.task != container.task && $0.isOf(container.identity.service, slot: container.identity.slot)
        && ($0.phase == .serving || $0.phase == .healthy || $0.wasHealthy)
    }
  }
}
