package import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  /// All services, or those of one stack, by name.
  package func services(ofStack stack: String? = nil) -> [ServiceStatus] {
    let sharing = state.services.withCommonStorage
    let tasks = Dictionary(grouping: state.tasks.values, by: \.service)
    return state.services.filter { stack == nil || $0.0.stack == stack }.map { name, service in
      let own = (tasks[name] ?? []).sorted { ($0.slot, $0.id) < ($1.slot, $1.id) }
      return status(of: name, service, tasks: own, hasCommonStorage: sharing.contains(name))
    }
  }

  private func status(
    of name: ServiceName, _ service: ServiceState, tasks: [DesiredTask], hasCommonStorage: Bool
  ) -> ServiceStatus {
    var status = ServiceStatus(
      name: name.description, image: service.specification.template.image, revision: service.revision,
      desired: state.desiredTasks(of: service), serving: tasks.count { isReady($0, service) },
      converged: isConverged(name, service, tasks: tasks), rollout: service.rollout.map(RolloutStatus.init),
      tasks: tasks.map { self.status(of: $0, service) },
      pin: pin(of: name, service, hasCommonStorage: hasCommonStorage))
    if let reason = status.rollout?.reason.map({ FailureText($0) })
      ?? state.workloads.updateWait(of: name)?.reason
    {
      status.rollout?.reason = disclose(reason, ofStack: name.stack)
    }
    // One task of the former version may be kept in reserve.
    if service.rollout?.phase == .updating, status.rollout?.reason == nil,
      tasks.count(where: { $0.revision != service.revision }) <= 1,
      tasks.contains(where: { report(of: $0.id)?.awaitsOwnCheck ?? false })
    {
      status.rollout?.reason = "it stays under watch until each new task has passed a regular health check"
    }
    if service.isUnderWatch, let awaited = state.awaitedUpdate(of: name) {
      status.rollout?.reason = "it stays under watch until \(awaited) has finished"
    }
    if service.isRejectingUpdate, case let jobs = state.returnedJobs(with: name), !jobs.isEmpty {
      status.rollout?.returnedJobs = jobs.map(\.description)
    }
    if state.isInLastDeploy(name) { status.inLastDeploy = true }
    if service.gate == .open, let fallback = service.activeFallback, fallback != service.revision {
      let obstacle = state.fallbackObstacle(of: name)
      status.rollout?.fallback = obstacle == nil ? fallback : nil
      // Such an update pauses only if its rollback is refused, and its reason names the obstacle.
      let isNamed = service.specification.update.failureAction == .rollBack && fallback < service.revision
      status.rollout?.fallbackObstacle = isNamed ? nil : obstacle
    }
    status.build = state.build(of: service.specification.template, inStack: name.stack).map(BuildStatus.init)
    status.volumeObstacle = volumeObstacle(of: name, in: state)
    status.volumeWait = volumeWait(of: service)
    if state.storage.awaitsOperator(name) { status.hold = state.storage.volumeHold(on: name) }
    status.stopsFirst = stopReason(of: service, tasks: tasks)
    let missing = missingImages(of: name, service)
    if !missing.isEmpty { status.missingImages = missing }
    if let job = job(name) {
      status.job = job
      status.serving = 0
      status.converged = !job.active.contains { $0.trigger == .deploy }
    }
    return status
  }

  private func status(of task: DesiredTask, _ service: ServiceState) -> TaskStatus {
    let (phase, message) = phase(of: task)
    var status = TaskStatus(
      id: task.id.description, service: task.service.description, slot: task.slot, node: task.node,
      zone: zone(of: task.node), revision: task.revision,
      image: service.template(of: task.revision)?.image ?? "",
      desired: task.revision == service.revision || state.isJob(task.service), phase: phase, message: message,
      placedMilliseconds: state.workloads.run(of: task)?.startedMilliseconds ?? placedMilliseconds(task.id))
    let build = service.template(of: task.revision).flatMap {
      state.build(of: $0, inStack: task.service.stack)
    }
    status.build = build.map(BuildStatus.init)
    if isStuck(task, in: phase, service) { status.stuck = true }
    if !task.isDone, !service.isJob, let node = state.nodes[task.node],
      !node.satisfies(service.specification.placement.constraints)
    {
      status.misplaced = true
    }
    // A node that reports no identity does not tell busy from hung either.
    if phase == .unhealthy, let report = report(of: task.id), report.wasHealthy, report.identity != nil {
      status.hung = report.isHung
    }
    return status
  }

  private func stopReason(of service: ServiceState, tasks: [DesiredTask]) -> ServiceStatus.StopReason? {
    let specification = service.specification
    guard !service.isJob, !service.needsPin, specification.mode != .global else { return nil }
    let listens = tasks.contains { report(of: $0.id)?.mayListen ?? false }
    switch service.obstacleToOverlap(listens: listens) {
    case .startsOnce:
      // Any other such task stays on its node until it ends.
      return specification.isServer || specification.restart.condition == .onFailure ? .startsOnce : nil
    case .stopFirst: return .writtenOrder
    case .noPort: return .noPort
    case .pinned, nil: return nil
    }
  }

  private func isStuck(_ task: DesiredTask, in phase: TaskStatus.Phase, _ service: ServiceState) -> Bool {
    guard phase == .failed || phase == .unhealthy && report(of: task.id)?.wasHealthy == false else {
      return phase == .healthy && report(of: task.id)?.listensElsewhere == true
    }
    let restart = service.specification.restart
    let isAtLimit = restart.maximumAttempts > 0 && task.attempt >= restart.maximumAttempts
    // With a window, a task that has run for long is still replaced after the delay.
    let mayReturn = restart.window > .zero && restart.delay > RestartPolicy().delay
    return !service.isJob && (service.specification.isOver(succeeded: false) || isAtLimit && !mayReturn)
  }

  private func phase(of task: DesiredTask) -> (TaskStatus.Phase, message: String?) {
    guard freshReport(of: task.node) != nil else {
      return (task.hasFailed ? .failed : task.isDone ? .completed : .unknown, nil)
    }
    guard let report = report(of: task.id) else { return (.pending, mountWait(of: task)) }
    return switch report.phase {
    case .preparing: (.preparing, mountWait(of: task))
    case .starting: (.starting, nil)
    case .healthy: (.healthy, closedPortMessage(of: task))
    case .serving: (.serving, closedPortMessage(of: task))
    case .unhealthy: (.unhealthy, closedPortMessage(of: task))
    case .ended(true, let text): (.completed, message(text, of: task.service))
    case .ended(false, let text): (.failed, message(text, of: task.service))
    }
  }

  /// A task's ID contains the index of the entry that placed it, and the history has that entry's time.
  func placedMilliseconds(_ task: TaskID) -> Int64? {
    guard let record = state.history.firstIntent(from: task.placedAt), record.index == task.placedAt else {
      return nil
    }
    return record.wallClockMilliseconds
  }
}
