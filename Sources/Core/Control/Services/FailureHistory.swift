import Cluster
import Timing

/// The failures of one slot, as its restart policy counts them.
struct FailureHistory {
  /// The task's attempt: see `DesiredTask.attempt`.
  let attempt: Int
  /// For how long this leader saw the task before it failed.
  let life: Duration
  /// For how long this manager has led.
  let leading: Duration
  /// Whether this leader has placed the task, so that `life` is its whole life.
  let isOwn: Bool
  /// For how long the task has been failing.
  let failing: Duration
  let restart: RestartPolicy

  private var limit: Int { restart.maximumAttempts }

  /// The task outlived the policy's window, so its failure is the first of a new series.
  private var ranLongEnough: Bool { restart.window > .zero && life >= restart.window }

  /// Whether the failures are rare. As in Swarm, the limit counts failures within the window. Failures this
  /// far apart never reach it.
  private var isRare: Bool {
    restart.window > .zero && life.nanoseconds >= restart.window.nanoseconds / Int64(max(1, limit))
  }

  /// A new leader does not know how long the task was healthy.
  private func hasWatched(for time: Duration) -> Bool { leading >= time + failing }

  /// Whether the slot has used up its attempts.
  ///
  /// - Parameter hasFailedFor: whether the task has been failing for this long.
  func isAtLimit(hasFailedFor: (Duration) -> Bool) -> Bool {
    // A slot that an earlier leader may have abandoned gets one attempt at once, and one more after the window.
    let isTriedAgain = !hasWatched(for: restart.window) && (attempt <= limit || hasFailedFor(restart.window))
    return limit > 0 && attempt >= limit && !isRare && !isTriedAgain
  }

  /// Whether a restarted task has failed again within the policy's window.
  ///
  /// - Parameter monitor: the time for which an update watches a task. It stands in for a window that is not set.
  func failsAgain(monitor: Duration) -> Bool {
    let window = restart.window > .zero ? restart.window : monitor
    return attempt > 0 && life < window && (isOwn || hasWatched(for: window))
  }

  /// The attempt of a replacement with the same revision.
  var nextAttempt: Int {
    if ranLongEnough { return 0 }
    // Rare failures must not exhaust the limit, or a new leader could not tell the slot from an abandoned one.
    return isRare && limit > 0 ? min(attempt, limit - 1) + 1 : attempt + 1
  }
}
