import Cluster
import Timing

// MARK: Tasks of jobs, and others that run to completion

/// The last observation of a job's container that has started.
struct StartedJob: Hashable, Sendable {
  var container: ContainerObservation
  var seen: Instant
}

extension ServiceReconciler {
  /// A listing of the engine may be older than a start.
  private static let missingJobPatience = Duration.seconds(10)

  /// Notes the container of a task that starts once, and returns whether the task must not be started.
  ///
  /// A container that is removed before the log has its result, as by `docker system prune` on a node that is cut off,
  /// must not be created again. The driver remembers across restarts the containers that it started with
  /// `TaskLaunch.startsOnce`; this covers those that it did not.
  mutating func holdsBack(
    job task: DesiredTask, _ containers: [ContainerObservation], _ state: State, at now: Instant
  )
    -> Bool
  {
    if let container = containers.first(where: { $0.task == task.id }) {
      if container.condition != .created {
        records.update(task.id) { $0.job = StartedJob(container: container, seen: now) }
      }
    } else if let last = records[task.id]?.job, !last.container.hasExited,
      now - last.seen >= Self.missingJobPatience
    {
      records.update(task.id) {
        $0.job?.container.condition = .exited(
          code: -1, outOfMemory: false, message: "its container was removed")
      }
    }
    return records[task.id]?.job != nil || state.workloads.isSuperseded(task)
  }
}
