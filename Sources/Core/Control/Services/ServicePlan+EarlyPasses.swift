import Cluster

// MARK: Tasks that have passed only an early check

/// A task that has passed an early check serves, and an update goes on from it. But only the engine's own
/// check proves a version, so the update neither stops the former version's last task nor completes before
/// that. A task that becomes unhealthy instead does not count as busy, and fails the update at once.
extension ServicePlan {
  /// Whether a task of the current revision has yet to pass the engine's own check.
  var awaitsOwnChecks: Bool {
    places.contains { $0.tasks.contains { $0.standing.isGood && $0.awaitsOwnCheck } }
  }

  /// Whether a check has failed in a task of the current revision that had passed early. No further task makes way for
  /// that revision until the task passes again.
  var isEarlyPassInDoubt: Bool {
    places.contains { $0.tasks.contains { $0.standing.isGood && $0.awaitsOwnCheck && $0.phase == .starting } }
  }

  /// Whether an update's version has nothing to show but early passes.
  var restsOnEarlyPasses: Bool {
    guard service.rollout?.phase == .updating, awaitsOwnChecks else { return false }
    return !places.contains { $0.tasks.contains { $0.standing.isServing && !$0.awaitsOwnCheck } }
  }

  /// Whether a task stays beside its successor, so that the service still answers if the new version breaks.
  func isKeptInReserve(_ entry: Place.Entry) -> Bool {
    func isReserve(_ other: Place.Entry) -> Bool {
      other.standing == .outdated && contribution(of: other) == .serves && !remove.contains(other.task.id)
    }
    guard entry.standing == .outdated, contribution(of: entry) >= .unknown else { return false }
    // A pass removes tasks from the first place on, so the search from the last one is short.
    let hasOther = places.reversed().contains { $0.tasks.contains { $0 !== entry && isReserve($0) } }
    return !hasOther && restsOnEarlyPasses
  }

  /// Whether a serving task has to pass the engine's own check before it takes over from another.
  func needsOwnCheck(_ entry: Place.Entry) -> Bool {
    guard entry.awaitsOwnCheck else { return false }
    let isPaused = service.rollout?.isPaused ?? false
    return isPaused || isEarlyPassInDoubt
  }
}

extension ControllerInput {
  /// Whether a task serves or has finished, and that does not rest on an early check alone. A database's temporary first
  /// server can pass one.
  func isProven(_ task: DesiredTask, in service: ServiceState) -> Bool {
    let awaitsOwnCheck = index.facts(of: task)?.awaitsOwnCheck ?? false
    return standing(of: task, in: service).isServing && !awaitsOwnCheck
  }
}
