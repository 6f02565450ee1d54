import Cluster
import Timing

// MARK: Health checks ahead of the engine's interval
//
// The engine first runs a container's check after a whole interval, which is 30 s by default. So the node runs the same
// check itself until it passes, and the task is ready from then on. A failed early check counts for nothing. Only the
// engine's own checks make a container unhealthy, so `retries` and `start_period` keep their meaning.

/// The times of one task's early checks.
struct EarlyCheckPace: Hashable, Sendable {
  private static let shortestPause = Duration.milliseconds(100)
  /// A slow check has a longer pause.
  private static let longestPause = Duration.seconds(5)

  private let firstStart: Instant
  fileprivate var lastStart: Instant
  fileprivate private(set) var nextStart: Instant

  fileprivate init(startingAt now: Instant) {
    firstStart = now
    lastStart = now
    nextStart = now
  }

  /// The pause is at least as long as the check took, so checks take at most half of a starting program's time. It also
  /// grows to a tenth of the time since the first check, so a slow starter gets few checks.
  fileprivate mutating func pause(from now: Instant) {
    let byAge = min(max((now - firstStart).divided(by: 10), Self.shortestPause), Self.longestPause)
    nextStart = now + max(now - lastStart, byAge)
  }
}

extension ServiceReconciler {
  /// Checks each starting container whose pause is over. Nothing waits for a job's task to be ready.
  mutating func checkStartingContainers(
    of tasks: [OwnTask], _ state: State, at now: Instant, _ desired: inout [Action]
  ) {
    nextEarlyCheck = .never
    guard state.featureLevel >= .checksEarly else { return }
    for container in containers ?? [] where container.needsEarlyCheck {
      guard let own = tasks.first(where: { $0.id == container.task }), !state.isJob(own.task.service) else {
        continue
      }
      if let due = records[own.id]?.earlyChecks?.nextStart, due > now {
        nextEarlyCheck = min(nextEarlyCheck, due)
      } else {
        desired.append(.checkTask(own.id, containerName: own.containerName))
      }
    }
  }

  mutating func didStartCheck(of task: TaskID, at now: Instant) {
    var pace = records[task]?.earlyChecks ?? EarlyCheckPace(startingAt: now)
    pace.lastStart = now
    records[task]?.earlyChecks = pace
  }

  /// A pass counts at once, without waiting for the driver's next observation.
  mutating func didCheck(_ task: TaskID, hasPassed: Bool, at now: Instant) {
    records[task]?.earlyChecks?.pause(from: now)
    guard hasPassed, let place = containers?.firstIndex(where: { $0.task == task && $0.needsEarlyCheck })
    else { return }
    containers?[place].earlyCheck = .passed
  }
}

extension ContainerObservation {
  fileprivate var needsEarlyCheck: Bool {
    condition == .running && health == .starting && earlyCheck == .pending
  }

  /// Keeps an early pass, and notes whether the engine's own check has failed since.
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
    if hasPassedEarly, failedCheckMilliseconds > knownFailure { earlyCheck = .contradicted }
  }
}
