import Cluster
import Timing

// MARK: The record of each task

extension ServiceReconciler {
  /// The tasks that get no traffic while they fail their check; sorted.
  var avoidedTasks: [TaskID] { records.compactMap { $1.stage.isAvoided ? $0 : nil } }

  /// An action may end after its task's record is gone, and then has no effect.
  mutating func handle(_ event: LocalTask.Event, of task: TaskID) {
    guard let stage = records[task]?.stage, let next = stage.next(after: event), next != stage else { return }
    records.update(task) { $0.stage = next }
  }

  /// Excludes a pause of the process, or a suspension of the machine, from the timeouts.
  mutating func passOver(_ pause: Duration) {
    for task in records.keys { handle(.paused(pause), of: task) }
  }

  /// Keeps one record for each task and each container, and tells it whether the log has its task.
  mutating func noteTasks(_ tasks: [OwnTask], _ state: State, wasAway: Bool, at now: Instant) {
    for own in tasks {
      if !records.has(own.id) { records[own.id] = LocalTask() }
      if let grace = own.stopGracePeriod, records[own.id]?.gracePeriod != grace {
        records.update(own.id) { $0.gracePeriod = grace }
      }
    }
    guard let containers = containers ?? lastContainers else { return }
    // This process has missed whatever happened before its first look.
    let hasMissedEntries = wasAway || !hasSeenContainers
    hasSeenContainers = true
    for container in containers where !tasks.contains(where: { $0.id == container.task }) {
      var record = records[container.task] ?? LocalTask()
      guard !record.stage.isOrphan else { continue }
      record.wasUnhealthy = container.health == .unhealthy
      record.ports = PortWatch()
      records[container.task] = record
      handle(
        .taskRemoved(whileAway: hasMissedEntries && !state.tasks.has(container.task), at: now),
        of: container.task)
    }
    forgetTasks(besides: tasks, containers)
  }

  /// Tells each task's record what its container does.
  mutating func noteContainers(of tasks: [OwnTask], _ pass: Pass, _ state: State) {
    guard let containers = containers ?? lastContainers else { return }
    for own in tasks {
      guard let container = containers.first(where: { $0.task == own.id }), container.condition != .created
      else {
        handle(.containerMissing, of: own.id)
        continue
      }
      // A launch that was reported as failed may have started the container all the same.
      if attempts.hasFailures { attempts.forgetFailures(of: .container(own.containerName)) }
      guard container.mayRecover else {
        handle(.containerStarted, of: own.id)
        continue
      }
      let relief = relief(of: own.task, pass, state)
      handle(.checkFails(relief, isListed: balancing?.contains(own.id) ?? false, at: pass.now), of: own.id)
    }
  }

  private mutating func relief(of task: DesiredTask, _ pass: Pass, _ state: State) -> LocalTask.Relief {
    // No visitor needs a job.
    if state.isJob(task.service) { return .onThisNode }
    func serves(_ report: TaskReport) -> Bool { report.phase == .serving && report.isOf(task.service) }
    if taskReports(state).contains(where: serves) { return .onThisNode }
    return pass.others.contains { $0.tasks.contains(where: serves) } ? .onOtherNode : .nowhere
  }

  /// Drops the memory of removed tasks, whose actions never recur.
  private mutating func forgetTasks(besides tasks: [OwnTask], _ containers: [ContainerObservation]) {
    records.removeAll { task, _ in
      !tasks.contains { $0.id == task } && !containers.contains { $0.task == task }
    }
    guard attempts.hasFailures else { return }
    attempts.forgetFailures { target in
      target.kind == .container && !tasks.contains { $0.containerName == target.name }
        && !containers.contains { $0.name == target.name }
    }
  }
}
