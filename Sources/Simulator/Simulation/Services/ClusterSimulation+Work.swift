import Cluster
import Manager
import Raft

// MARK: Tasks that end by themselves

extension ClusterSimulation {
  /// A manager has decided to start a task. Repeating finished work is allowed only if the manager does not
  /// know that it is finished.
  mutating func checkWork(_ task: Task, on index: Int) {
    // Each run of the cron job uses the same slot again; `CronRule` checks those.
    guard ![ExampleStack.cron, ExampleStack.repair, ExampleStack.route].contains(task.service) else { return }
    guard task.service.updateStage == nil, !task.service.isOfLayout else { return }
    let hasRun = task.service == ExampleStack.work && machines[index].containers.pruned.contains(task.id)
    if hasRun || machines[index].process?.manager.hasDone(task) == true {
      violate(.workDoneOnce, "\(machines[index].name) does \(task.containerName) again")
    }
  }

  /// A task of the work begins; one in four will fail.
  mutating func beginWork(_ task: Task, on index: Int) {
    let draw = chance.draw(.work, task.id.rawValue)
    schedule(
      .workEnds(machine: index, task.id, succeeded: draw % 4 != 0),
      after: .milliseconds(300 + Int(draw >> 8 % 4_000)))
  }

  mutating func endWork(_ task: TaskID, succeeded: Bool, on index: Int) {
    guard machines[index].isOn, machines[index].containers.end(task, succeeded: succeeded) else { return }
    if succeeded { finishedWork.insert(task) }
    let time = now
    if succeeded { provider?.succeed(task, at: time) }
    if succeeded, eventJob?.succeed(task) == true { counters[.eventRuns] += 1 }
    if succeeded { updateCommands?.succeed(task) }
    changed(index)
  }

  /// Whether every task of the work has finished. Below `recordsCompletedTasks` the log does not record that, so
  /// exited containers count instead.
  func hasDoneWork(_ state: State) -> Bool {
    guard let work = state.services[ExampleStack.work] else { return true }
    let tasks = state.tasks(of: ExampleStack.work)
    return tasks.count == state.desiredTasks(of: work)
      && tasks.allSatisfy {
        $0.isDone || state.featureLevel < .recordsCompletedTasks && finishedWork.contains($0.id)
      }
  }
}

extension ContainerObservation {
  var isOfWork: Bool { name.hasPrefix("example_work.") }
}

extension Manager {
  /// Whether the task's work is done. Mutating only to avoid a copy of the manager, like `live`.
  fileprivate mutating func hasDone(_ task: Task) -> Bool {
    state.tasks(of: task.service).contains {
      $0.isDone && $0.slot == task.slot && $0.revision == task.revision
    }
  }
}
