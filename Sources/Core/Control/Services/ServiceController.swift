import Cluster
import Raft

extension Controllers {
  /// Brings each service's tasks to their number, place, revision and health.
  mutating func decideServices(_ input: ControllerInput, _ pass: inout ControllerPass) {
    // The scheduler is shared by all services, so that capacity is not reserved twice in one pass.
    var scheduler = Scheduler(input, settings: settings, setbacks: setbacks)
    let searching = entriesAwaitingSearches(input, &pass)
    for (position, (name, service)) in input.state.services.enumerated() where !service.isJob {
      if searching.contains(service.createdAt), input.index.tasks(of: name).isEmpty { continue }
      guard !input.state.backups.isStoppedForRestore(stack: name.stack),
        input.state.storage.volumeStop(of: name) == nil,
        let survey = taskCache.survey(
          at: position, pinnedTo: input.state.pins.pinnedNode(of: name, revision: service.admitted?.revision))
      else { continue }
      failingPlacements.observe(survey, at: input.now)
      // A second reference would make the plan's first change copy the scheduler's tables.
      var plan = ServicePlan(survey, input: input, settings: settings, scheduler: consume scheduler)
      plan.assess(&timers, &pass)
      plan.recordFinishedTasks(&timers, &pass)
      plan.chooseHungTask(&timers, &pass)
      plan.settlePlaces(&timers, &pass)
      plan.adjustCount(&pass)
      plan.advanceRollout(&timers, &pass)
      plan.joinSite(&pass)
      plan.leaveFailedBalancer(&timers, &pass)
      plan.replaceStaleCaches(pacedBy: &cacheReplacements, &timers, &pass)
      plan.rebalance(&timers, &pass)
      plan.checkAssignments(&pass)
      scheduler = plan.finish(&pass)
    }
    failingPlacements.report(input, settings, &pass)
    decideSlotData(input, &pass)
    endSilentDeployments(input, &pass)
    decideJobs(input, &scheduler, &pass)
    scheduler.checkCounts(&pass)
    decideOneOffs(input, &pass)
    setbacks = scheduler.setbacks
  }
}

/// The decisions of one pass for one service. If it could be copied, many of its methods would copy it.
struct ServicePlan: ~Copyable {
  let survey: ServiceSurvey
  let name: ServiceName
  let service: ServiceState
  let input: ControllerInput
  let settings: ControlSettings
  var places: [Place]
  var scheduler: Scheduler
  /// The contributions, by `Place.Entry.position`; empty if all tasks serve.
  var contributions: [Contribution] = []
  /// The hung task that this pass may stop: see `chooseHungTask`.
  var hungTask: TaskID?
  /// Invariant: these are existing tasks of this service.
  var remove: [TaskID] = []
  /// Invariant: each assignment has a slot and a kept revision. Its node takes tasks, has the service's data
  /// if that is pinned, and runs no other service with one of its host ports.
  var add: [Assignment] = []
  private(set) var events: [RolloutEvent] = []
  /// Tasks of the new revision that failed in this pass.
  var newFailures = 0
  var lastFailure: FailureText = ""
  private let anchor = Anchor()

  init(
    _ survey: ServiceSurvey, input: ControllerInput, settings: ControlSettings, scheduler: consuming Scheduler
  ) {
    self.survey = survey
    name = survey.name
    service = survey.service
    self.input = input
    self.settings = settings
    places = survey.places
    self.scheduler = scheduler
  }

  var policy: UpdatePolicy { survey.policy }

  /// Proposes all decisions together, and returns the scheduler for the next plan.
  consuming func finish(_ pass: inout ControllerPass) -> Scheduler {
    for event in events { pass.propose(.rollout(name, revision: service.revision, event)) }
    if !remove.isEmpty || !add.isEmpty { pass.propose(.assign(remove: remove, add: add)) }
    return scheduler
  }

  /// Whether this pass leaves the service's tasks as they are.
  var isQuiet: Bool { remove.isEmpty && add.isEmpty && events.isEmpty }

  mutating func drop(_ task: DesiredTask) {
    remove.append(task.id)
    scheduler.release(task)
  }

  /// Places one more task in a slot; says whether there is room.
  mutating func start(
    slot: Int, on fixed: String?, revision: UInt64, attempt: Int = 0, _ pass: inout ControllerPass
  ) -> Bool {
    // A search ends in a moment, or has a problem of its own.
    guard input.state.awaitedVolume(of: name, revision: revision) == nil else { return false }
    if let fixed {
      if let shortage = scheduler.addressShortage(on: fixed)
        ?? scheduler.takenPort(of: name, service, on: fixed)
      {
        pass.note(Unplaceable(service: name, reasons: ["\(fixed) \(shortage)"]))
        return false
      }
      scheduler.count(name, on: fixed)
      add.append(Assignment(service: name, slot: slot, node: fixed, revision: revision, attempt: attempt))
      return true
    }
    switch scheduler.place(name, service, slot: slot, revision: revision) {
    case .success(let node):
      add.append(Assignment(service: name, slot: slot, node: node, revision: revision, attempt: attempt))
      return true
    case .failure(let unplaceable):
      if !places.contains(where: { $0.slot == slot }),
        let node = scheduler.placeReturning(name, service, slot: slot, revision: revision)
      {
        add.append(Assignment(service: name, slot: slot, node: node, revision: revision, attempt: attempt))
        return true
      }
      pass.note(unplaceable)
      return false
    }
  }

  /// Asserts the invariants of the finished plan.
  func checkAssignments(_ pass: inout ControllerPass) {
    guard pass.checksAssertions, !isQuiet else { return }
    for task in remove {
      pass.check(input.state.tasks[task]?.service == name, "a service removes only its own, existing tasks")
    }
    for task in add {
      pass.check(
        input.state.takesTask(of: name, on: task.node),
        "a task goes to an active, ready node with an engine")
      pass.check(service.template(of: task.revision) != nil, "a task's revision has a template")
      pass.check(
        input.state.pins.hasData(for: name, revision: task.revision, on: task.node),
        "a pinned service's task goes to its data"
      )
      pass.check(task.slot >= 1 && task.attempt >= 0, "slots count from 1, and attempts from 0")
      pass.check(
        scheduler.takenPort(of: name, service, on: task.node) == nil,
        "a task goes to no node on which another service has its host port")
      pass.check(
        scheduler.nodes(of: name).count { $0 == task.node } >= add.count { $0.node == task.node },
        "the scheduler counts every new task")
    }
  }

  mutating func report(_ event: RolloutEvent) { events.append(event) }

  /// Discards this pass's additions and removals.
  mutating func discardAssignments() {
    remove = []
    add = []
  }
}

// MARK: Finished tasks

extension ServicePlan {
  /// Commits that tasks have finished, because a report is lost with its node, and a container with the next
  /// clean-up. It waits for `doneAfter`: a container that is stopped by a shutdown may also exit with
  /// success.
  func recordFinishedTasks(_ timers: inout Timers, _ pass: inout ControllerPass) {
    let done = over(succeeded: true, &timers, &pass)
    if !done.isEmpty { pass.propose(.done(done)) }
    let failed = over(succeeded: false, &timers, &pass)
    if !failed.isEmpty { pass.propose(.failed(failed)) }
  }

  private func over(succeeded: Bool, _ timers: inout Timers, _ pass: inout ControllerPass) -> [TaskID] {
    guard service.specification.isOver(succeeded: succeeded) else { return [] }
    var over: [TaskID] = []
    for place in places {
      for entry in place.tasks where !entry.task.isDone {
        guard case .ended(succeeded, _)? = entry.phase, !isSilent(entry.task.node) else { continue }
        var isOver = timers.hasHeld(.done(entry.task.id), for: settings.doneAfter, &pass)
        // The timer begins anew with each leader.
        if !isOver, let since = input.endedSince[entry.task.node]?[entry.task.id], since < input.leadingSince
        {
          isOver = input.now - since >= settings.doneAfter
          if !isOver { pass.wait(until: since + settings.doneAfter) }
        }
        if isOver { over.append(entry.task.id) }
      }
    }
    return over
  }
}
