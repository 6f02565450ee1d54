import Cluster
import Raft

// MARK: Runs after events

extension JobPlan {
  private static let longestRetryDelay = Duration.seconds(60)
  private static let settlingSeconds: Int64 = 5

  /// In the first seconds after an outage, the clients that have waited need the CPU.
  func isSettling(_ run: JobRun) -> Bool {
    run.trigger == .outage && now >= run.due && now - run.due < Self.settlingSeconds
  }

  /// Why a run for an event may neither start nor retry; nil if it may.
  func outageHold(of run: JobRun) -> String? {
    guard run.trigger.isEvent, !state.awaitedServices.isEmpty else { return nil }
    return "it waits for the return of " + state.awaitedServices.joined(separator: ", ")
  }

  /// After an event the restart delay doubles with each attempt.
  func retryDelay(after task: JobTask, of run: JobRun) -> Duration {
    let delay = service.specification.restart.delay
    guard run.trigger.isEvent, delay < Self.longestRetryDelay else { return delay }
    let policy = RetryPolicy(first: max(delay, .seconds(1)), limit: Self.longestRetryDelay)
    return policy.delay(afterFailures: task.attempt + 1)
  }

  /// The holder of the ingress is known to reach the outside, so its run goes there first.
  func preferHolder(for run: JobRun, _ scheduler: inout Scheduler) {
    guard run.trigger == .ingress, let holder = input.state.ingresses[name.stack]?.holder else { return }
    for node in input.state.nodes.keys where node != holder {
      scheduler.avoid(node, for: name, until: input.now)
    }
  }

  /// An event does not wait for a lost node, unless the job's runs must not overlap.
  func repeatIfLost(_ pass: inout ControllerPass) {
    guard job.hasEvents, !job.skipsRunning, let run = state.latestEventRun, run.phase == .running,
      run.tasks.contains(where: { $0.phase == .running && isLost($0.node) && result(of: $0) == nil })
    else { return }
    propose(.repeatElsewhere(run: run.number), &pass)
  }
}
