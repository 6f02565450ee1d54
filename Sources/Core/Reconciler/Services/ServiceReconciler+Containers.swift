import Cluster
import Raft

// MARK: Containers

extension ServiceReconciler {
  /// How long the load balancer may take to remove a container.
  private static let balancerPatience = Duration.seconds(30)

  mutating func runContainers(
    of tasks: [OwnTask], _ state: State, besides needed: Orphans, _ pass: Pass, _ desired: inout [Action]
  ) {
    let now = pass.now
    guard let containers, let runsBalancer = state.nodes[node]?.description.runsBalancer else { return }
    for own in tasks where own.imageKey != nil {
      gracePeriods[own.id] = own.stopGracePeriod
      let condition = containers.first { $0.task == own.id }?.condition
      if own.startsOnce, holdsBack(job: own.task, containers, state, at: now) { continue }
      // An exited container stays until the leader replaces its task. A done task needs no container.
      guard condition == nil || condition == .created, !launchFailures.has(own.id), !own.task.isDone,
        !awaitingImages.has(own.id), !attempts.isBusy(.container(own.containerName)),
        mayLaunch(own.task, among: tasks, state, pass.facts)
      else { continue }
      guard var launch = state.launch(of: own.task, cluster: cluster) else { continue }
      launch.imageFailure = imageFailures[own.id]
      desired.append(.runTask(launch))
    }
    for container in containers where !tasks.contains(where: { $0.id == container.task }) {
      if needed.values.contains(where: { $0.contains(container) }) {
        leavingSince[container.task] = nil
        drained[container.task] = nil
        continue
      }
      if runsBalancer, mayHaveTraffic(container.task, at: now) { continue }
      let grace = gracePeriods[container.task] ?? .seconds(10)
      if runsBalancer, !drained.has(container.task) {
        let limit = drainLimit(of: container, grace: grace, pass, state)
        desired.append(.drainTask(container.task, containerName: container.name, timeout: limit))
      } else {
        desired.append(.removeTask(container.task, containerName: container.name, stopGracePeriod: grace))
      }
    }
    forgetTasks(besides: tasks, containers)
  }

  private func mayLaunch(_ task: DesiredTask, among tasks: [OwnTask], _ state: State, _ facts: LocalFacts)
    -> Bool
  {
    guard !awaitsNetwork(task.id, state, facts),
      let template = state.services[task.service]?.template(of: task.revision),
      !state.secrets.awaitsCertificate(template), !state.storage.mountsStaleCopy(template, on: node),
      state.featureLevel < .locatesVolumes
        || state.pins.hasData(for: task.service, revision: task.revision, on: node)
    else { return false }
    // The port is free when the container that had it is gone.
    if template.ports.contains(where: { $0.mode == .host }), hasOrphan(of: task.service, tasks) {
      return false
    }
    for rival in state.services.rivals(of: task.service, for: template.ports)
    where hasOrphan(of: rival.service, tasks) {
      return false
    }
    if !template.localVolumes.isEmpty, awaitsPredecessor(of: task, tasks, state) { return false }
    // A renamed service must not write to its volume beside its former self.
    return !state.pins.formerWriters(besides: task.service).contains { hasOrphan(of: $0, tasks) }
  }

  /// Whether a container must wait for the load balancer before it is stopped. It may get traffic under the
  /// applied configuration, or one that is in flight or failed. The wait is bounded, so that a broken load
  /// balancer cannot keep an orphan forever.
  private mutating func mayHaveTraffic(_ task: TaskID, at now: Instant) -> Bool {
    guard
      balancing?.contains(task) ?? true || attempts.balancing?.contains(task) == true
        || perhapsBalanced.contains(task)
    else { return false }
    let since = leavingSince[task] ?? now
    leavingSince[task] = since
    return now - since < Self.balancerPatience
  }

  /// Whether a `stop-first` task has to wait for the container that it replaces. The leader replaces such a task
  /// in one step, so only the node can keep the two from writing to a volume at once.
  ///
  /// One of several replicas waits only for its own slot: retained orphans serve until enough successors do,
  /// and `orphansNeeded` leaves a slot free for those.
  private func awaitsPredecessor(of task: DesiredTask, _ tasks: [OwnTask], _ state: State) -> Bool {
    guard state.services[task.service]?.replacement.order == .stopFirst else { return false }
    let isSingle = state.services[task.service]?.specification.isSingle == true
    return hasOrphan(of: task.service, inSlot: isSingle ? nil : task.slot, tasks)
  }

  /// Whether an orphaned container of the service still runs.
  private func hasOrphan(of service: ServiceName, inSlot slot: Int? = nil, _ tasks: [OwnTask]) -> Bool {
    let prefix = slot.map { "\(service.stack)_\(service.service).\($0)." } ?? ""
    return (containers ?? []).contains { container in
      service.named(container.name) && container.name.hasPrefix(prefix) && !container.hasExited
        && !tasks.contains { $0.id == container.task }
    }
  }

  /// A container that started earlier would find neither names nor neighbours. Orphans go first: one may have
  /// the task's address.
  func awaitsNetwork(_ task: TaskID, _ state: State, _ facts: LocalFacts) -> Bool {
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
    guard containers?.contains(where: { $0.task == task.id && $0.condition != .created }) == false else {
      return
    }
    containers?.removeAll { $0.task == task.id }
    containers?.append(
      ContainerObservation(
        task: task.id, name: task.containerName, container: "", condition: .running, health: .starting))
  }

  /// Reports every container of the node, orphans included. While the engine is unreachable, tasks keep their
  /// last observed state.
  mutating func taskReports(_ state: State) -> [TaskReport] {
    let reporter = TaskReporter(
      tasks: ownTasks(state), containers: containers ?? lastContainers ?? [], startedJobs: startedJobs,
      launchFailures: launchFailures, closedPorts: closedPorts.overdue,
      namesContainers: state.featureLevel >= .reportsContainers,
      runsBalancer: state.nodes.runsBalancer(node),
      attached: state.network?.attachments.keys ?? [], serving: balancer?.serving,
      tolerated: closedPorts.tolerated, listeningElsewhere: closedPorts.listeningElsewhere,
      unreachable: closedPorts.unreachable,
      avoided: state.featureLevel >= .skipsUnknownFields ? unhealthy.avoided : nil)
    var reports = ownReports.stableValue(for: reporter, \.reports)
    guard let containers else { return reports }
    let count = reports.count
    for container in containers where !state.tasks.has(container.task) {
      // An orphan behind an unreachable load balancer does not count as serving.
      let serves = servesOn(container, state) && !isUnavailable("balancer")
      let phase: TaskReport.Phase =
        serves ? .serving : container.hasExited ? .ended(succeeded: false, message: "") : .starting
      reports.append(TaskReport(task: container.task, name: container.name, phase: phase))
    }
    // An operation that has stopped a service also waits for a container that the engine is still to start.
    let launching = attempts.compactMapUnderWay {
      if case .runTask(let launch) = $0 { launch.task } else { nil }
    }
    for task in launching where !state.tasks.has(task.id) && state.hasStopped(task.id, of: task.service) {
      guard !reports.contains(where: { $0.task == task.id }) else { continue }
      reports.append(TaskReport(task: task.id, name: task.containerName, phase: .preparing))
    }
    if reports.count > count { reports.sort { $0.task < $1.task } }
    return reports
  }
}

extension ContainerObservation {
  /// Corrects an observation after an engine restart. The engine restarts the health check of a container
  /// that kept running (moby/moby#47051), so a healthy one stays healthy until the first result. A container
  /// that ended with the engine counts as failed even with code 0, at the risk of repeating a job that
  /// finished at that moment.
  func goingOn(from before: [ContainerObservation], afterAbsence wasAway: Bool) -> ContainerObservation {
    guard let last = before.first(where: { $0.task == task && $0.container == container }) else {
      return self
    }
    var same = self
    if condition == .running { same.listeners = listeners ?? last.listeners }
    // A slow engine may not have told when it began.
    let hasRunOn =
      [0, last.startedMilliseconds].contains(startedMilliseconds) || last.startedMilliseconds == 0
    if condition == .running, health == .starting, last.condition == .running, last.health == .healthy,
      hasRunOn
    {
      same.health = .healthy
    }
    if startedMilliseconds > 0, case .exited(0, _, _) = condition,
      last.condition == Self.endedWithEngine || wasAway && last.condition == .running
    {
      same.condition = Self.endedWithEngine
    }
    return same
  }

  private static let endedWithEngine = Condition.exited(
    code: 143, outOfMemory: false, message: "it ended with its container engine")
}
