import Cluster
import Timing

// MARK: The former version of a paused rollout

extension ServicePlan {
  /// The revision that fills the places which a paused rollout has left without a working task; nil if none may.
  var fallback: UInt64? {
    service.activeFallback.flatMap { input.state.fallbackObstacle(of: name) == nil ? $0 : nil }
  }

  /// Whether the update repairs a first version that does not work. Starting that again would only hide the new error.
  var isFallbackBroken: Bool {
    guard let fallback = service.fallback, fallback.isUnproven, !places.isEmpty else { return false }
    for place in places {
      for entry in place.tasks {
        // One crash shows nothing while its replacement still starts.
        let failures = entry.task.attempt + (entry.standing.isFailed ? 1 : 0)
        let keepsFailing =
          failures > 1 && !entry.mayRecover && (entry.standing.isFailed || entry.phase == .starting)
        guard entry.task.revision == fallback.revision,
          keepsFailing || report(of: entry.task)?.listensElsewhere == true
        else { return false }
      }
    }
    return true
  }

  /// Removes a place's tasks of other revisions that are not ready, and returns whether there were any. `adjustCount`
  /// fills an emptied place, and for `stop-first` only after the container has exited.
  mutating func withdrawUnproven(from place: Place, for fallback: UInt64) -> Bool {
    let unproven = place.tasks.filter { entry in
      // A task that may only be busy is replaced by the rules for such tasks.
      guard entry.task.revision != fallback, !entry.mayRecover else { return false }
      // The new task moves a task that has served.
      if entry.isStarting,
        place.tasks.contains(where: { $0.task.revision == entry.task.revision && $0.phase == .serving })
      {
        return false
      }
      return contribution(of: entry) == .nothing || contribution(of: entry) == .starting
    }
    for entry in unproven { drop(entry.task) }
    return !unproven.isEmpty
  }
}
