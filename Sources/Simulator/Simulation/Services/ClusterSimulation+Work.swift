import Cluster
import Raft

/// The containers of the service `work` that have succeeded, for `Invariant.workDoneOnce`.
struct WorkLedger: Sendable {
  struct Success: Sendable {
    let task: DesiredTask
    let machine: Int
    /// Since when one leader could have heard of the success without a break.
    var audibleSince: Instant
    /// The index from which the log has to know of it; nil while the work may still be repeated.
    var knownFrom: Index?
    /// Whether an update has removed its task. A rollback then asks for the work of its version again.
    var isSuperseded = false
    /// When the log last had a later version of its service.
    var outdatedAt: Instant?
  }

  var successes: [Success] = []
}

// MARK: Tasks that end by themselves

extension ClusterSimulation {
  /// The 10 s in which the leader tells a success from a shutdown, and time for a slow engine and slow disks.
  private static let successRecordedWithin = Duration.seconds(18)

  /// Runs once a second, also while no manager does.
  mutating func sampleWork() {
    if let state = newestState { return noteRecordedWork(in: state) }
    for place in work.successes.indices { work.successes[place].audibleSince = now }
  }

  /// Work may be repeated only if its success was lost with its node.
  mutating func noteRecordedWork(in state: State) {
    let isAudible = canSchedule
    work.successes = work.successes.compactMap { success in
      var success = success
      if let service = state.services[success.task.service], service.revision > success.task.revision {
        success.outdatedAt = now
      }
      // The update's removal may follow the rollback in the log, if the leader decided it before that was committed.
      if !state.tasks.has(success.task.id), let outdated = success.outdatedAt, now - outdated <= .seconds(1) {
        success.isSuperseded = true
      }
      guard success.knownFrom == nil else { return success }
      guard let logged = state.tasks[success.task.id] else { return nil }
      let engine = machines[success.machine].containers
      if !isAudible { success.audibleSince = now }
      if logged.isDone || now - success.audibleSince > Self.successRecordedWithin {
        success.knownFrom = state.appliedIndex
      }
      return logged.isDone || engine.has(logged.id) || engine.pruned.contains(logged.id) ? success : nil
    }
  }

  /// An engine is about to start a container for the work.
  private mutating func checkWork(_ task: DesiredTask, on index: Int) {
    let engine = machines[index].containers
    guard !engine.has(task.id) else { return }
    let isKnownAsDone = work.successes.contains { success in
      guard let known = success.knownFrom, success.task.slot == task.slot,
        success.task.revision == task.revision
      else { return false }
      return task.id == success.task.id || task.id.placedAt > known && !success.isSuperseded
    }
    if isKnownAsDone || engine.pruned.contains(task.id) {
      violate(.workDoneOnce, "\(machines[index].name) does \(task.containerName) again")
    }
  }

  /// A task of the work begins; one in four will fail.
  mutating func beginWork(_ task: DesiredTask, on index: Int) {
    checkWork(task, on: index)
    let draw = chance.draw(.work, task.id.rawValue)
    schedule(
      .workEnds(machine: index, task.id, succeeded: draw % 4 != 0),
      after: .milliseconds(300 + Int(draw >> 8 % 4_000)))
  }

  mutating func endWork(_ task: TaskID, succeeded: Bool, on index: Int) {
    guard machines[index].isOn, machines[index].containers.end(task, succeeded: succeeded) else { return }
    if succeeded { finishedWork.insert(task) }
    if succeeded, let done = operations.launched.last(where: { $0.id == task }),
      done.service == ExampleStack.work
    {
      work.successes.append(.init(task: done, machine: index, audibleSince: now))
    }
    let time = now
    if succeeded { provider?.succeed(task, at: time) }
    if succeeded, eventJob?.succeed(task) == true { counters[.eventRuns] += 1 }
    if succeeded { updateCommands?.succeed(task) }
    changed(index)
  }

  /// Whether every task of the work has finished.
  func hasDoneWork(_ state: State) -> Bool {
    guard let work = state.services[ExampleStack.work] else { return true }
    let tasks = state.tasks(of: ExampleStack.work)
    return tasks.count == state.desiredTasks(of: work) && tasks.allSatisfy(\.isDone)
  }
}

extension ContainerObservation {
  var isOfWork: Bool { isOf(ExampleStack.work) }
}
