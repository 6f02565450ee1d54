import Cluster
import Timing

// MARK: Runs after events

extension JobPlan {
  private static let longestRetryDelay = Duration.seconds(60)
  private static let departsWithin = Duration.seconds(10)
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

  /// Whether a run starts whenever the stack's ingress gets a holder.
  var followsIngress: Bool {
    guard let isSet = job.runsAfterIngressMove else { return false }
    return isSet
  }

  /// Why a run does not lead visitors to the holder yet; nil if it may. A drained holder may lack its tasks, and is about
  /// to be replaced. If it is not, visitors are better off there than at the holder before it.
  func departureHold(of run: JobRun, _ timers: inout Timers, _ pass: inout ControllerPass) -> String? {
    guard run.trigger == .ingress, let ingress = input.state.ingresses[name.stack],
      let holder = ingress.holder,
      input.state.nodes[holder]?.availability == .drained,
      input.state.ingressNodes(ofStack: name.stack).contains(where: \.takesTasks)
    else { return nil }
    let timer = Condition.ingressLeaving(stack: name.stack, generation: ingress.generation)
    return timers.hasHeld(timer, for: Self.departsWithin, &pass)
      ? nil : "it waits for the ingress to leave the drained node \(holder)"
  }

  /// Why the rate limit of the stack's ingress keeps a task from starting; nil if it does not.
  func rateLimitHold(isUrgent: Bool, starting: Int = 0, _ pass: inout ControllerPass) -> String? {
    guard followsIngress, let ingress = input.state.ingresses[name.stack] else {
      return nil
    }
    let isUrgent = isUrgent || input.state.strandsVisitors(ofStack: name.stack)
    var starting = starting
    for case .job(let other, .start(_, let tasks)) in pass.intents
    where other.stack == name.stack && input.state.reroutes(other) {
      starting += tasks.count
    }
    guard
      let delay = ingress.rateLimitDelay(
        isUrgent: isUrgent, starting: starting, at: input.wallClockMilliseconds)
    else { return nil }
    pass.wait(until: input.now + delay)
    return "it waits for the rate limit of the ingress"
  }

  /// After an event the restart delay doubles with each attempt. From the fourth on, a rate limit may spread
  /// them out.
  func retryDelay(after task: JobTask, of run: JobRun) -> Duration {
    var delay = service.specification.restart.delay
    guard run.trigger.isEvent else { return delay }
    if delay < Self.longestRetryDelay {
      let policy = RetryPolicy(first: max(delay, .seconds(1)), limit: Self.longestRetryDelay)
      delay = policy.delay(afterFailures: task.attempt + 1)
    }
    guard followsIngress, task.attempt >= Rerouting.toleratedFailures,
      let ingress = input.state.ingresses[name.stack]
    else { return delay }
    return max(delay, ingress.retrySpacing(at: input.wallClockMilliseconds))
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
