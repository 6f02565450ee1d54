import Cluster
import Timing

extension Controllers {
  /// Records due times, starts runs and follows them to their end.
  ///
  /// A due time is committed as a waiting run before anything starts, so a later leader cannot start it again.
  mutating func decideJobs(
    _ input: ControllerInput, _ scheduler: inout Scheduler, _ pass: inout ControllerPass
  ) {
    let isRecordingOutages = recordOutages(input, &pass)
    for (name, state) in input.state.jobs {
      guard let service = input.service(ofJob: name), let job = service.specification.job else {
        continue
      }
      // A new event may replace the runs that this pass would start.
      if isRecordingOutages, job.runsAfterOutageOf != nil { continue }
      let plan = JobPlan(
        name: name, service: service, job: job, state: state, input: input, settings: settings)
      let active = state.activeRuns
      for run in active where run.phase == .running { plan.follow(run, &scheduler, &timers, &pass) }
      // A schedule begins with the confirmation, so a rehearsal leaves no missed runs.
      if !input.state.isRehearsal, plan.followSchedule(&pass) { continue }
      if let run = active.last(where: { $0.phase == .waiting }), !plan.isSettling(run) {
        plan.begin(run, heldBecause: hold(run, of: plan, &pass), &scheduler, &pass)
      }
      plan.coverNewNodes(&pass)
      plan.repeatIfLost(&pass)
    }
  }

  /// The one place where a run that is due may be held back. It is asked at every pass until the run starts.
  ///
  /// A held run has no start deadline. It is recorded as missed, with this reason, when the next one is due.
  ///
  /// - Returns: why the run must wait, or nil. Each new text is committed, so it must not contain the present time.
  private mutating func hold(_ run: JobRun, of plan: JobPlan, _ pass: inout ControllerPass) -> JobRun.Reason?
  {
    if plan.input.state.isRehearsal, plan.followsIngress {
      return .other(FailureText(RecoveryStage.refusal("tells no provider")))
    }
    if let text = plan.outageHold(of: run) ?? plan.departureHold(of: run, &timers, &pass)
      ?? plan.rateLimitHold(isUrgent: run.trigger == .ingress, &pass)
    {
      return .other(FailureText(text))
    }
    return plan.updateHold(of: run) ?? backupHold(of: run, plan, &pass).map(JobRun.Reason.other)
  }
}

/// The decisions of one pass for one job.
struct JobPlan {
  let name: ServiceName
  let service: ServiceState
  let job: Job
  let state: JobState
  let input: ControllerInput
  let settings: ControlSettings

  /// The current time, in Unix seconds.
  var now: Int64 { input.wallClockMilliseconds / 1_000 }

  func propose(_ change: JobChange, _ pass: inout ControllerPass) { pass.propose(.job(name, change)) }

  /// Returns whether a due time is being recorded; it may supersede the waiting run.
  func followSchedule(_ pass: inout ControllerPass) -> Bool {
    guard (1...Schedule.endOfTime).contains(now), let due = state.nextAdvance(of: job, at: now) else {
      return false
    }
    if due <= now {
      propose(.advance(to: now), &pass)
      return true
    }
    // Passes are a second apart at most, so a jump of the wall clock is noticed.
    if due <= now + 2 {
      pass.wait(until: input.now + .milliseconds(Int(due * 1_000 - input.wallClockMilliseconds)))
    }
    return false
  }

  /// Starts a waiting run, or records why it cannot start.
  func begin(
    _ run: JobRun, heldBecause hold: JobRun.Reason?, _ scheduler: inout Scheduler,
    _ pass: inout ControllerPass
  ) {
    func wait(_ reason: JobRun.Reason, _ pass: inout ControllerPass) {
      if reason != run.reason { propose(.wait(run: run.number, reason: reason, isHeld: hold != nil), &pass) }
    }
    if let hold { return wait(hold, &pass) }
    if run.trigger == .schedule, !run.wasHeld, job.isPastDeadline(due: run.due, at: now) {
      let reason = run.reason == .unstated ? "its start deadline passed" : run.reason
      return propose(.finish(run: run.number, .missed, reason: reason), &pass)
    }
    if run.trigger == .newNode, newNodes.isEmpty {
      return propose(.finish(run: run.number, .skipped, reason: "its node is not available any more"), &pass)
    }
    if let reason = predecessor(of: run, &pass) { return wait(reason, &pass) }
    preferHolder(for: run, &scheduler)
    let (assignments, obstacle) = firstTasks(onlyOnNewNodes: run.trigger == .newNode, &scheduler)
    guard !assignments.isEmpty else {
      return wait(obstacle ?? "no available node fits its constraints", &pass)
    }
    propose(.start(run: run.number, assignments), &pass)
  }

  /// Why an earlier run keeps this one waiting. A scheduled run replaces the earlier ones, as under
  /// swarm-cronjob, and so does the run for an event.
  private func predecessor(of run: JobRun, _ pass: inout ControllerPass) -> JobRun.Reason? {
    for earlier in state.runs where earlier.phase == .running {
      guard run.trigger == .schedule || run.trigger.isEvent, !job.skipsRunning else {
        return "run \(earlier.number) is still running"
      }
      // A task on a lost node cannot be stopped. Its result is recorded when the node returns.
      let running = earlier.tasks.filter { $0.phase == .running }
      guard running.contains(where: { !isLost($0.node) }) else { continue }
      replace(earlier, &pass)
      return .stopping(run: earlier.number)
    }
    let replicas = if case .replicated(let count) = service.specification.mode { max(1, count) } else { 1 }
    guard service.replacement.order == .stopFirst || run.trigger.isEvent,
      (1...replicas).contains(where: { input.hasOrphan(of: name, slot: $0) })
    else { return nil }
    if case .stopping = run.reason { return run.reason }
    return .stopping(run: nil)
  }

  /// The tasks with which a run begins.
  func firstTasks(onlyOnNewNodes: Bool, _ scheduler: inout Scheduler) -> (
    assignments: [Assignment], obstacle: JobRun.Reason?
  ) {
    if case .replicated(let count) = service.specification.mode {
      let (assignments, obstacle) = place(
        slots: Array(1...max(1, count)), revision: service.revision, &scheduler)
      return (assignments, obstacle)
    }
    let nodes = onlyOnNewNodes ? newNodes : input.state.eligibleNodes(for: service.specification)
    return (nodes.compactMap { place(on: $0, revision: service.revision, &scheduler) }, nil)
  }

  /// Places as many of the slots as fit now.
  func place(slots: [Int], revision: UInt64, attempt: Int = 0, _ scheduler: inout Scheduler) -> (
    [Assignment], obstacle: JobRun.Reason?
  ) {
    var assignments: [Assignment] = []
    for slot in slots.prefix(ServicePlan.startsAtOnce) {
      switch scheduler.place(name, service, slot: slot, revision: revision) {
      case .success(let node):
        assignments.append(
          Assignment(service: name, slot: slot, node: node, revision: revision, attempt: attempt))
      case .failure(let unplaceable):
        return (assignments, .unplaceable(unplaceable.cause))
      }
    }
    return (assignments, nil)
  }

  func place(on node: String, revision: UInt64, attempt: Int = 0, _ scheduler: inout Scheduler) -> Assignment?
  {
    guard scheduler.addressShortage(on: node) == nil else { return nil }
    scheduler.count(name, on: node)
    return Assignment(service: name, slot: 1, node: node, revision: revision, attempt: attempt)
  }

  func isLost(_ node: String) -> Bool {
    input.state.nodes[node]?.health != .ready || input.engineless.contains(node)
  }

  private var newNodes: [String] {
    input.state.eligibleNodes(for: service.specification).filter { !state.coveredNodes.contains($0) }
  }

  /// A `global-job` also runs on nodes that appear later, as in Swarm.
  func coverNewNodes(_ pass: inout ControllerPass) {
    guard !state.coveredNodes.isEmpty, service.specification.mode == .global, job.schedule == nil,
      state.runs.last?.phase != .stopped, state.activeRuns.isEmpty, !newNodes.isEmpty
    else { return }
    propose(.coverNewNodes, &pass)
  }
}
