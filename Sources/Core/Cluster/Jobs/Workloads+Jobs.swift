import Timing

extension State {
  public func isJob(_ name: ServiceName) -> Bool { jobs.has(name) }

  /// The nodes on which a global service may have a task now.
  public func eligibleNodes(for service: Service) -> [String] {
    nodes.values.filter { $0.takesTasks && $0.satisfies(service.placement.constraints) }.map(\.name)
  }

  /// A run's tasks are placed like any others, and count against the rate limit of an ingress that they reroute.
  mutating func change(job name: ServiceName, _ change: JobChange, proposedAt time: Int64) -> Outcome {
    guard services[name]?.isJob == true, var state = jobs[name] else {
      return .refused(
        reason: services.has(name) ? "\(name) is a service, not a job" : "there is no job \(name)")
    }
    if let reason = workloads.take(change, in: &state, of: name, proposedAt: time) {
      return .refused(reason: reason)
    }
    if case .start(_, let assignments) = change {
      let outcome = assign(remove: [], add: assignments)
      guard !outcome.isRefused else { return outcome }
      if reroutes(name) { ingresses.update(name.stack) { $0.countAttempts(assignments.count, at: time) } }
    }
    guard state != jobs[name] else { return .unchanged }
    workloads.store(state, of: name)
    return .accepted
  }

  /// Advances all of the jobs or none.
  mutating func advance(jobs names: [ServiceName], to now: Int64, proposedAt time: Int64) -> Outcome {
    performAtomically(names) { $0.change(job: $1, .advance(to: now), proposedAt: time) }
  }
}

// MARK: Reading

extension ServiceState {
  public var isJob: Bool { specification.job != nil }
}

extension Workloads {
  /// The run that a task belongs to; nil for the task of an ordinary service.
  public func run(of task: DesiredTask) -> JobRun? {
    jobs[task.service]?.runs.last { $0.tasks.contains { $0.id == task.id } }
  }

  /// Whether a later run of the task's job has started. A node that learns of such a task late must not start it.
  public func isSuperseded(_ task: DesiredTask) -> Bool {
    guard let own = run(of: task), let runs = jobs[task.service]?.runs else { return false }
    return runs.contains { $0.number > own.number && !$0.tasks.isEmpty && $0.trigger != .newNode }
  }
}

// MARK: Applying intents

extension Workloads {
  /// The containers of so many finished runs are kept for their logs, and those of the last failed one.
  public static let runsWithLogs = 5
  /// Retained containers hold addresses, so those of older runs are removed when a job has this many.
  static let finishedTasksKept = 20

  /// Applies a change to a job's state, which the caller stores. Returns the reason for a refusal, or nil.
  mutating func take(
    _ change: JobChange, in state: inout JobState, of name: ServiceName, proposedAt time: Int64
  ) -> String? {
    guard let service = services[name], let job = service.specification.job else {
      return "there is no job \(name)"
    }
    let active = state.runs.indices.filter { state.runs[$0].phase.isActive }
    func place(of run: Int) -> Int? { active.first { state.runs[$0].number == run } }
    let ended = "the run of \(name) has moved on"
    switch change {
    case .run, .coverNewNodes:
      if let run = active.last.map({ state.runs[$0] }) {
        return "run \(run.number) of \(name) is still \(run.phase); wait, or use `tercet job stop \(name)`"
      }
      state.append(change == .run ? .manual : .newNode, due: time / 1_000, .waiting)
      if change == .run { state.runs[state.runs.count - 1].index = log.index }
    case .stop:
      for place in active { finish(&state.runs[place], .stopped, "an operator stopped it", at: time) }
    case .advance(let now):
      guard (1...Schedule.endOfTime).contains(now) else { return "\(now) is not a time" }
      state.advance(job, to: now)
    case .wait(let run, let reason, let isHeld):
      guard let place = place(of: run), state.runs[place].phase == .waiting else { return ended }
      state.runs[place].reason = reason
      if isHeld { state.runs[place].wasHeld = true }
    case .start(let run, let assignments):
      guard let place = place(of: run), assignments.allSatisfy({ $0.service == name }) else { return ended }
      if let reason = start(assignments, of: &state.runs[place], service, proposedAt: time) { return reason }
      if job.runsOnDeploy, service.specification.mode == .global {
        state.coveredNodes = Set(state.coveredNodes + assignments.map(\.node)).sorted()
      }
    case .endTask(let task, let phase, let message):
      guard phase != .running, let place = active.first(where: { state.runs[$0].isRunning(task) }) else {
        return ended
      }
      end(task, of: &state.runs[place], phase, message)
    case .finish(let run, let phase, let reason):
      guard !phase.isActive, let place = place(of: run) else { return ended }
      let hasStarted = state.runs[place].phase == .running
      finish(&state.runs[place], phase, reason, at: time)
      if hasStarted, job.hasEvents { state.repeatEvent(ifOvertaken: run, at: time) }
    case .observe(let observed, let servers):
      guard job.runsAfterOutageOf?.contains(observed) == true else { return ended }
      state.observe(observed, servers: servers, at: time)
    case .repeatElsewhere(let run):
      guard let latest = state.latestEventRun, latest.number == run, latest.phase == .running else {
        return ended
      }
      state.appendEvent(latest.trigger, cause: "the node of run \(run) is lost", at: time)
    }
    return nil
  }

  /// Returns the reason for a refusal, or nil if the run has the tasks now.
  private func start(
    _ assignments: [Assignment], of run: inout JobRun, _ service: ServiceState, proposedAt time: Int64
  ) -> String? {
    guard (1...Service.maximumReplicas).contains(assignments.count) else {
      return "a run cannot start \(assignments.count) tasks"
    }
    if run.phase == .waiting {
      run.phase = .running
      run.reason = .unstated
      run.startedMilliseconds = time
      run.revision = assignments[0].revision
      if case .replicated(let count) = service.specification.mode { run.replicas = max(1, count) }
    }
    for (ordinal, new) in assignments.enumerated() {
      let task = JobTask(
        id: log.taskID(ordinal), slot: new.slot, node: new.node,
        attempt: new.attempt, startedMilliseconds: service.specification.job?.timeLimit == nil ? 0 : time)
      // The decision may come twice, from two leaders.
      let last = run.tasks.last { run.sharesPlace($0, task) }
      guard
        last.map({ $0.phase != .running && new.attempt > 0 && $0.attempt == new.attempt - 1 })
          ?? (new.attempt == 0)
      else { return "slot \(new.slot) of run \(run.number) has started already" }
      run.tasks.append(task)
      run.tasks.removeAll { [run] in
        run.sharesPlace($0, task) && $0.attempt <= new.attempt - JobRun.attemptsKept
      }
    }
    return nil
  }

  private mutating func end(
    _ id: TaskID, of run: inout JobRun, _ phase: JobTask.Phase, _ message: FailureText
  ) {
    guard let place = run.tasks.firstIndex(where: { $0.id == id }) else { return }
    run.tasks[place].phase = phase
    run.tasks[place].message = message.prefix(300)
    if phase == .succeeded || phase == .failed {
      tasks.update(id) {
        $0.isDone = true
        $0.hasFailed = phase == .failed
      }
    } else {
      tasks[id] = nil
    }
  }

  private mutating func finish(
    _ run: inout JobRun, _ phase: JobRun.Phase, _ reason: JobRun.Reason, at time: Int64
  ) {
    for task in run.tasks where task.phase == .running { end(task.id, of: &run, .stopped, reason.stored) }
    run.phase = phase
    run.reason = reason
    if !run.tasks.isEmpty { run.endedMilliseconds = time }
  }

  /// Stores a job's state, and removes the tasks of the service that no recent run needs.
  mutating func store(_ state: consuming JobState, of name: ServiceName) {
    var kept = Set(state.activeRuns.flatMap(\.tasks).map(\.id))
    let finished = state.runs.filter { !$0.phase.isActive && !$0.tasks.isEmpty }
    var room = Self.finishedTasksKept
    let lastFailure = finished.last { $0.phase == .failed }.map { [$0] } ?? []
    let recent: [JobRun] = Array(finished.reversed().prefix(Self.runsWithLogs))
    let candidates: [JobRun] = Array(recent.prefix(1)) + lastFailure + recent
    for (rank, run) in candidates.enumerated() where !kept.contains(run.tasks[0].id) {
      room -= run.tasks.count
      if rank == 0 || room >= 0 { kept.formUnion(run.tasks.map(\.id)) }
    }
    tasks.removeAll { $1.service == name && !kept.contains($0) }
    state.trim { tasks.has($0) }
    jobs[name] = state
  }

  /// Keeps `jobs` in step with `services`, whichever intent changed those.
  mutating func recordJobs(after proposal: Proposal) {
    for name in jobs.keys where services[name]?.isJob != true {
      jobs[name] = nil
      tasks.removeAll { $1.service == name }
    }
    for name in services.keys {
      guard let job = services[name]?.specification.job, let revision = services[name]?.revision
      else { continue }
      defer {
        if let state = recordingEvents(of: job, name, at: proposal.wallClockMilliseconds) {
          store(state, of: name)
        }
      }
      // A running task keeps its revision; the next run takes the new one.
      if services[name]?.rollout != nil { services.update(name) { $0.rollout = nil } }
      if job.schedule == nil, jobs[name]?.schedule != nil { jobs.update(name) { $0.schedule = nil } }
      if let cause = jobs[name]?.rollback?.service,
        jobs[name]?.revision != revision || !(services[cause]?.isRejectingUpdate ?? false)
      {
        jobs.update(name) { $0.rollback = nil }
      }
      // Without replicas no revision has run, so the first replica starts a run.
      let isIdle = job.runsOnDeploy && services[name]?.specification.mode == .replicated(0)
      guard jobs[name]?.revision != (isIdle ? 0 : revision) else { continue }
      var state = jobs[name] ?? JobState()
      state.revision = isIdle ? 0 : revision
      // A secret that was changed elsewhere must not repeat a migration.
      let isRotation =
        switch proposal.intent {
        case .secret: true
        case .edit(let edit): if case .secret = edit.change { true } else { false }
        case .deploy(let stack): stack.name != name.stack
        default: false
        }
      if !isRotation { state.coveredNodes = [] }
      if job.runsOnDeploy, !isIdle, !isRotation {
        state.appendDeploy(at: log.index, due: proposal.wallClockMilliseconds / 1_000)
      }
      store(state, of: name)
    }
  }

  /// Lost entries may have started waiting runs, and may have ended running ones and removed their containers.
  mutating func abandonRunsAfterRecovery() {
    let reason: FailureText = "the cluster was recovered; the result is unknown"
    for (name, var state) in jobs {
      for index in state.runs.indices where state.runs[index].phase.isActive {
        for task in state.runs[index].tasks where task.phase == .running {
          end(task.id, of: &state.runs[index], .lost, reason)
        }
        finish(&state.runs[index], state.runs[index].tasks.isEmpty ? .missed : .failed, .other(reason), at: 0)
      }
      state.isAfterRecovery = state.schedule != nil
      state.gaps = []
      state.forgetEvents()
      store(state, of: name)
    }
  }
}

extension JobRun {
  fileprivate func isRunning(_ task: TaskID) -> Bool {
    tasks.contains { $0.id == task && $0.phase == .running }
  }
}
