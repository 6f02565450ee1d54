import Cluster
import Timing

// MARK: Health checks ahead of the engine's interval
//
// The engine first runs a container's check after a whole interval, which is 30 s by default. So the node runs the same
// check itself until it passes, and the task is ready from then on. A failure before that pass counts for nothing.
//
// A failure after it makes the task `starting` again, until it passes anew. The engine would notice that late, so the node
// goes on checking an update's tasks until the engine has a verdict.

/// The times and failures of one task's early checks.
struct EarlyCheckSeries: Hashable, Sendable {
  private static let shortestPause = Duration.milliseconds(100)
  fileprivate static let pauseAfterPass = Duration.seconds(1)
  /// A slow check has a longer pause.
  private static let longestPause = Duration.seconds(5)

  private let firstStart: Instant
  fileprivate var lastStart: Instant
  fileprivate private(set) var nextStart: Instant
  /// The failures that count since the last pass, and the starts of the first and the last one.
  private var failures = 0
  private var failing: ClosedRange<Instant>?

  fileprivate init(startingAt now: Instant) {
    firstStart = now
    lastStart = now
    nextStart = now
  }

  /// The pause is at least as long as the check took, so checks take at most half of a starting program's time. It also
  /// grows to a tenth of the time since the first check, so a slow starter gets few checks.
  fileprivate mutating func pause(from now: Instant, hasPassed: Bool) {
    let shortest = hasPassed ? Self.pauseAfterPass : Self.shortestPause
    let byAge = min(max((now - firstStart).divided(by: 10), shortest), Self.longestPause)
    nextStart = now + max(now - lastStart, byAge)
    guard hasPassed else { return }
    failures = 0
    failing = nil
  }

  /// As in the engine, a failure within the start period does not count.
  fileprivate mutating func countFailure(startPeriod: Duration) {
    guard lastStart - firstStart >= startPeriod else { return }
    failures += 1
    failing = min(failing?.lowerBound ?? lastStart, lastStart)...lastStart
  }

  fileprivate func hasFailed(times retries: Int, over time: Duration) -> Bool {
    guard let failing else { return false }
    return failures >= retries && failing.upperBound - failing.lowerBound >= time
  }
}

extension ServiceReconciler {
  /// Checks each starting container whose pause is over. Nothing waits for a job's task to be ready.
  mutating func checkStartingContainers(
    of tasks: [OwnTask], _ state: State, at now: Instant, _ desired: inout [Action]
  ) {
    nextEarlyCheck = .never
    guard state.featureLevel >= .checksEarly else { return }
    for (place, container) in (containers ?? []).enumerated() where container.takesEarlyChecks {
      guard let own = tasks.first(where: { $0.id == container.task }), !state.isJob(own.task.service) else {
        continue
      }
      let series = records[own.id]?.earlyChecks
      let isOnTrial = state.isOnTrial(own.task)
      if container.earlyCheck == .passed {
        // With a short interval, the engine's own check comes as soon.
        guard isOnTrial, container.checkRules.interval > EarlyCheckSeries.pauseAfterPass * 2 else { continue }
      } else if isOnTrial, let series {
        // A pause or a failover of its database also fails checks, for a little longer than the tolerance.
        let patience = state.settings.toleranceInForce.nodeLostAfter * 2
        if series.hasFailed(times: container.checkRules.retries, over: patience) {
          containers?[place].earlyCheck = .refuted
        }
      }
      if let due = series?.nextStart, due > now {
        nextEarlyCheck = min(nextEarlyCheck, due)
      } else {
        desired.append(.checkTask(own.id, containerName: own.containerName))
      }
    }
  }

  mutating func didStartCheck(of task: TaskID, at now: Instant) {
    var series = records[task]?.earlyChecks ?? EarlyCheckSeries(startingAt: now)
    series.lastStart = now
    records[task]?.earlyChecks = series
  }

  /// A result counts at once, without waiting for the driver's next observation.
  mutating func didCheck(_ task: TaskID, _ result: ActionResult, at now: Instant) {
    records[task]?.earlyChecks?.pause(from: now, hasPassed: result == .done)
    guard let place = containers?.firstIndex(where: { $0.task == task && $0.takesEarlyChecks }),
      var container = containers?[place]
    else { return }
    if result == .done {
      container.earlyCheck = .passed
    } else if result == .failedCheck, container.hasPassedEarly {
      container.contradictEarlyPass()
      records[task]?.earlyChecks?.countFailure(startPeriod: container.checkRules.startPeriod)
    }
    containers?[place] = container
  }
}

extension State {
  /// Whether a task runs the version of an unfinished update.
  fileprivate func isOnTrial(_ task: DesiredTask) -> Bool {
    guard let rollout = services[task.service]?.rollout, rollout.to == task.revision else { return false }
    return rollout.phase == .updating || rollout.isPaused
  }
}

extension ContainerObservation {
  fileprivate var takesEarlyChecks: Bool {
    condition == .running && health == .starting && earlyCheck != .unavailable
  }

  fileprivate mutating func contradictEarlyPass() {
    if earlyCheck == .passed { earlyCheck = .contradicted }
  }

  /// Keeps the result of the last early check, and notes whether the engine's own check has failed since.
  ///
  /// - Parameter last: the previous observation of the same run. Without one, the order of a pass and a failure is unknown,
  ///   and the failure counts as the later.
  mutating func followEarlyCheck(after last: ContainerObservation?) {
    guard condition == .running, health == .starting else { return }
    let knownFailure = last?.failedCheckMilliseconds ?? 0
    failedCheckMilliseconds = max(failedCheckMilliseconds, knownFailure)
    if let last {
      guard last.hasPassedEarly else { return }
      earlyCheck = last.earlyCheck
    }
    if failedCheckMilliseconds > knownFailure { contradictEarlyPass() }
  }
}
