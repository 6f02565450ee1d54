import Cluster

// MARK: Tasks that have passed only an early check

/// Such a task serves, and an update goes on from it. But only the engine's own check proves a version, so the update does
/// not complete before that. A task that becomes unhealthy instead does not count as busy, and fails the update at once.
extension ServicePlan {
  /// Whether a task of the current revision has yet to pass the engine's own check.
  var awaitsOwnChecks: Bool {
    places.contains { $0.tasks.contains { $0.standing.isGood && $0.awaitsOwnCheck } }
  }

  /// Whether the engine's own check has failed in a task of the current revision that had passed early. No further task
  /// makes way for that revision until the engine has a verdict.
  var isEarlyPassInDoubt: Bool {
    places.contains { $0.tasks.contains { $0.standing.isGood && $0.failsOwnCheck } }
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
