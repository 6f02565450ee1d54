import Cluster
import Timing

// MARK: Health checks ahead of Docker's interval

extension ClusterSimulation {
  mutating func checkEarly(_ task: TaskID, on index: Int) -> ActionResult {
    let engine = machines[index].containers
    guard !engine.isDown, !engine.isFailing else { return .failed("the engine does not run the check") }
    let holdsUpdate = rollout(of: task).map { $0.phase == .updating && !$0.isFinished } ?? false
    let now = now
    guard !awaitsStartLock(task, on: index),
      machines[index].containers.checkEarly(task, holdsUpdate: holdsUpdate, at: now)
    else { return .failedCheck }
    operations.healthy.insert(task)
    return engine.isHalfDone ? .failed("the connection to the engine broke") : .done
  }

  /// The program of a `falseStart` stops working, and Docker's own check fails with retries left.
  mutating func breakAfterStart(_ task: TaskID, on index: Int) {
    if machines[index].containers.running.contains(where: { $0.task == task && $0.hasPassedEarly }) {
      // A task that served is lost, as in a crash.
      disturbedAt = max(disturbedAt, now)
      excuse([.services, .capacity], .destructiveFault)
    }
    let now = now
    machines[index].containers.failCheck(of: task, at: now)
  }

  /// Docker is about to give its first verdict on a container. An update must not have completed on its early pass.
  mutating func noteVerdict(of task: TaskID, on index: Int) {
    let engine = machines[index].containers
    guard let container = engine.running.first(where: { $0.task == task && $0.hasPassedEarly }) else {
      return
    }
    // An update does not wait for a task on a lost or drained node.
    guard container.isOfWeb, let application = engine.applications[task], application.holdsUpdate,
      rollout(of: task)?.phase == .completed, let node = newestState?.nodes[machines[index].name],
      node.takesTasks
    else { return }
    violate(.successHasEffect, "an update is completed before \(container.name) has passed its own check")
  }

  /// The rollout that leads to a task's revision; nil if the log has no such task or rollout.
  private func rollout(of id: TaskID) -> Rollout? {
    guard let state = newestState, let task = state.tasks[id],
      let rollout = state.services[task.service]?.rollout, rollout.to == task.revision
    else { return nil }
    return rollout
  }
}
