import Cluster
import Timing

// MARK: Starting containers

extension ServiceReconciler {
  /// An exited container stays until the leader replaces its task, and a done task needs no container.
  mutating func launch(_ tasks: [OwnTask], _ pass: Pass, _ state: State, _ desired: inout [Action]) {
    guard let containers else { return }
    for own in tasks where own.imageKey != nil {
      if own.startsOnce, holdsBack(job: own.task, containers, state, at: pass.now) { continue }
      guard case .launching(let imageFailure)? = records[own.id]?.stage, !own.task.isDone,
        !attempts.isBusy(.container(own.containerName)), mayLaunch(own.task, pass, state),
        case .ready(let volumes) = inheritance(of: own.task, pass, state),
        var launch = state.launch(of: own.task, cluster: cluster)
      else { continue }
      launch.imageFailure = imageFailure
      launch.inheritableVolumes = volumes
      desired.append(.runTask(launch))
    }
  }

  private mutating func mayLaunch(_ task: DesiredTask, _ pass: Pass, _ state: State) -> Bool {
    guard !awaitsNetwork(task.id, state, pass.facts), let service = state.services[task.service],
      let template = service.template(of: task.revision),
      !state.secrets.awaitsCertificate(template), !state.storage.mountsStaleCopy(template, on: node),
      state.pins.hasData(for: task.service, revision: task.revision, on: node),
      hasSharedVolumes(of: template, for: task, pass, state)
    else { return false }
    for orphan in runningOrphans {
      if isInTheWay(orphan, of: task, template, in: service, state) { return false }
      // The leader starts a replacement before it removes an unhealthy task, unless the two may not run at once.
      if isUnhealthyPredecessor(orphan, of: task), !hasWorkingSuccessor(orphan, in: service, pass, state) {
        return false
      }
    }
    return true
  }

  /// A container that the engine cannot stop does not count, or it would keep the service down.
  private func isUnhealthyPredecessor(_ orphan: ContainerObservation, of task: DesiredTask) -> Bool {
    guard orphan.identity.service == task.service, orphan.identity.slot == task.slot,
      let record = records[orphan.task]
    else { return false }
    return record.wasUnhealthy && record.stage != .stopping(hasFailed: true)
  }

  private var runningOrphans: [ContainerObservation] {
    (containers ?? []).filter { !$0.hasExited && records[$0.task]?.stage.isOrphan ?? false }
  }

  /// Whether a task has to wait until an orphan has exited. The leader replaces a failed task in one step, so only the
  /// node can keep the two apart.
  private func isInTheWay(
    _ orphan: ContainerObservation, of task: DesiredTask, _ template: TaskTemplate, in service: ServiceState,
    _ state: State
  ) -> Bool {
    let owner = orphan.identity.service
    guard owner == task.service else {
      // A renamed service must not write to its volume beside its former self.
      return state.services.rivals(of: task.service, for: template.ports).contains { $0.service == owner }
        || state.pins.formerWriters(besides: task.service).contains(owner)
    }
    if template.ports.contains(where: { $0.mode == .host }) { return true }
    let isPredecessor = orphan.identity.slot == task.slot
    // One of several replicas waits only for its own slot. Retained orphans serve until enough successors do, and
    // `orphansNeeded` leaves a slot free for those.
    guard service.replacement.order == .stopFirst, isPredecessor || service.specification.isSingle else {
      return false
    }
    return !template.localVolumes.isEmpty || service.obstacleToOverlap(listens: orphan.listensOnPort) != nil
  }

  /// A container that started earlier would find neither names nor neighbours. Orphans go first: one may have
  /// the task's address.
  private func awaitsNetwork(_ task: TaskID, _ state: State, _ facts: LocalFacts) -> Bool {
    guard state.network?.attachments.has(task) == true else { return false }
    return !facts.networkedTasks.contains(task)
      || (containers ?? []).contains { isDetached($0, state) }
  }

  /// Whether a container has an address that the log does not know of: its node was forgotten, or its entry was lost
  /// in a recovery.
  func isDetached(_ container: ContainerObservation, _ state: State) -> Bool {
    guard !state.tasks.has(container.task), !container.hasExited, let cluster = state.network,
      cluster.isActive,
      !cluster.attachments.has(container.task),
      let address = container.address.flatMap(IPAddress.init(ipv4:))
    else { return false }
    return cluster.range.contains(address)
  }

  /// A container that was just started counts as running until the engine reports it.
  mutating func noteLaunched(_ task: DesiredTask) {
    guard let known = containers, !known.contains(where: { $0.task == task.id && $0.condition != .created })
    else {
      return
    }
    containers?.removeAll { $0.task == task.id }
    containers?.append(
      ContainerObservation(
        task: task.id, identity: task.identity, name: task.containerName, container: "", condition: .running,
        health: .starting))
  }
}
