import Cluster
import Timing

// MARK: A run that has started

extension JobPlan {
  /// Records the tasks that ended, starts retries and slots that had no room, and ends the run.
  ///
  /// A running task stays where it is, whatever happens to its node or service: elsewhere it would start again.
  func follow(
    _ run: JobRun, _ scheduler: inout Scheduler, _ timers: inout Timers, _ pass: inout ControllerPass
  ) {
    var run = run
    for index in run.tasks.indices {
      let task = run.tasks[index]
      guard let (phase, message) = result(of: task) ?? timeout(of: task, &timers, &pass) else { continue }
      run.tasks[index].phase = phase
      run.tasks[index].message = message
      propose(.endTask(run.tasks[index].id, phase, message: message), &pass)
    }
    let later = state.runs.filter { $0.number > run.number }
    let tasks = run.latestTasks
    let isRunning = tasks.contains { $0.phase == .running }
    let unstarted = (0..<run.replicas).map { $0 + 1 }.filter { slot in !tasks.contains { $0.slot == slot } }
    if later.contains(where: { !$0.tasks.isEmpty }), isRunning {
      // The run's node was lost when the later run started.
      return replace(run, &pass)
    }
    let goesOn = !later.contains { $0.phase == .waiting || !$0.tasks.isEmpty }
    let retries = goesOn ? tasks.filter { mayRetry($0, of: run) } : []
    if isRunning || goesOn && !(retries.isEmpty && unstarted.isEmpty) {
      guard goesOn, outageHold(of: run) == nil, input.state.storage.volumeHold(on: name) == nil else {
        return
      }
      start(retries, and: unstarted, of: run, &scheduler, &timers, &pass)
    } else if run.trigger.isEvent, !goesOn, tasks.contains(where: { $0.phase != .succeeded }) {
      propose(.finish(run: run.number, .replaced, reason: .replacedByEvent), &pass)
    } else if let failure = tasks.first(where: { $0.phase != .succeeded }) {
      propose(.finish(run: run.number, .failed, reason: "on \(failure.node): \(failure.message)"), &pass)
    } else if !unstarted.isEmpty {
      propose(
        .finish(run: run.number, .failed, reason: "\(unstarted.count) of its tasks never started"), &pass)
    } else {
      propose(.finish(run: run.number, .succeeded, reason: .unstated), &pass)
    }
  }

  /// Stops the tasks of a run that a later one takes the place of. Those on lost nodes wait for their node.
  func replace(_ run: JobRun, _ pass: inout ControllerPass) {
    let running = run.tasks.filter { $0.phase == .running && result(of: $0) == nil }
    let reason: JobRun.Reason =
      if let event = state.latestEventRun, event.number > run.number {
        .replacedByEvent
      } else {
        "it was still running when the next run was due"
      }
    let changes: [JobChange] =
      !running.isEmpty && !running.contains { isLost($0.node) }
      ? [.finish(run: run.number, .replaced, reason: reason)]
      : running.filter { !isLost($0.node) }.map { .endTask($0.id, .stopped, message: reason.stored) }
    for change in changes where !pass.intents.contains(.job(name, change)) { propose(change, &pass) }
  }

  /// How a task has ended that the log still calls running.
  func result(of record: JobTask) -> (JobTask.Phase, message: FailureText)? {
    guard record.phase == .running else { return nil }
    guard let task = input.state.tasks[record.id] else {
      return (.lost, "its node was forgotten, or its data was released")
    }
    switch input.phase(of: task) {
    case .ended(true, _)?: return (.succeeded, "")
    case .ended(false, let message)?: return (.failed, message)
    case .unhealthy?: return (.stopped, "its health check failed")
    case .preparing?, .starting?, .healthy?, .serving?, nil: return nil
    }
  }

  /// Ends a task at the job's time limit. The wall clock carries the time across leaders, and the timer covers a
  /// clock that goes back. A task on a lost node cannot be stopped.
  private func timeout(of task: JobTask, _ timers: inout Timers, _ pass: inout ControllerPass) -> (
    JobTask.Phase, message: FailureText
  )? {
    guard task.phase == .running, let limit = job.timeLimit else { return nil }
    let hasHeld = timers.hasHeld(.jobTaskRunning(task.id), for: limit, &pass)
    let elapsed = task.startedMilliseconds > 0 ? input.wallClockMilliseconds - task.startedMilliseconds : 0
    // A node that has just returned may not have reported the task's result yet.
    guard hasHeld || elapsed >= Int64(limit.milliseconds), !isLost(task.node), input.reports.has(task.node),
      input.age(of: task.node) < settings.nodeHeardWithin
    else { return nil }
    return (.stopped, "it exceeded its time limit of \(DurationText(limit))")
  }

  private func mayRetry(_ task: JobTask, of run: JobRun) -> Bool {
    if run.trigger.isEvent, job.hasEvents, run.replicas > 0 {
      return task.phase != .running && task.phase != .succeeded
    }
    let policy = service.specification.restart
    guard task.phase == .failed || task.phase == .stopped, policy.condition != .none,
      policy.maximumAttempts == 0 || task.attempt < policy.maximumAttempts
    else { return false }
    return run.replicas > 0 || input.state.eligibleNodes(for: service.specification).contains(task.node)
  }

  private func start(
    _ retries: [JobTask], and slots: [Int], of run: JobRun, _ scheduler: inout Scheduler,
    _ timers: inout Timers,
    _ pass: inout ControllerPass
  ) {
    // A run for an event goes on until it succeeds, which may take a corrected deploy.
    let isOutdated = run.trigger.isEvent || service.template(of: run.revision) == nil
    let revision = isOutdated ? service.revision : run.revision
    var (assignments, obstacle) = place(slots: slots, revision: revision, &scheduler)
    for task in retries
    where timers.hasHeld(.failed(task.id), for: retryDelay(after: task, of: run), &pass) {
      guard assignments.count < ServicePlan.startsAtOnce,
        rateLimitHold(isUrgent: false, starting: assignments.count, &pass) == nil,
        !input.hasOrphan(of: name, slot: task.slot, on: task.node)
      else { continue }
      if run.replicas == 0 {
        assignments += [place(on: task.node, revision: revision, attempt: task.attempt + 1, &scheduler)]
          .compactMap(\.self)
      } else {
        if run.trigger.isEvent { scheduler.avoid(task.node, for: name, until: input.now) }
        let placed = place(slots: [task.slot], revision: revision, attempt: task.attempt + 1, &scheduler)
        assignments += placed.0
        obstacle = obstacle ?? placed.obstacle
      }
    }
    if !assignments.isEmpty {
      propose(.start(run: run.number, assignments), &pass)
    } else if let obstacle, !run.tasks.contains(where: { $0.phase == .running }) {
      pass.note(.jobWaiting, "job \(name): run \(run.number) cannot go on: \(obstacle)", subject: "\(name)")
    }
  }
}
