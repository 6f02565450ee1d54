import Dispatch
import Synchronization

/// Like `pause`, for the loops that run while the node is at rest. It ends up to half of `period` early, and never late, at a
/// moment that all callers share: waking the process costs more than most of their rounds do.
@discardableResult
package func nextTick(of period: Duration, isolation: isolated (any Actor)? = #isolation) async -> Bool {
  let tick = Ticks.next(after: Ticks.elapsed, period: period)
  let sleeper = Ticks.sleeperCount.add(1, ordering: .relaxed).newValue
  await withTaskCancellationHandler {
    await withCheckedContinuation(isolation: isolation) { Ticks.add(sleeper, $0, at: tick) }
  } onCancel: {
    Ticks.remove(sleeper, at: tick)
  }
  return !Task.isCancelled
}

/// The tasks that wait in `nextTick`. Those of one moment share one timer, because setting a timer wakes another thread.
package enum Ticks {
  private static let origin = ContinuousClock.now
  private static let spacing = Duration.milliseconds(500)
  /// A moment has an entry for as long as its timer is set.
  private static let sleepers = Mutex<[Duration: [Int: CheckedContinuation<Void, Never>]]>([:])
  fileprivate static let sleeperCount = Atomic(0)

  fileprivate static var elapsed: Duration { origin.duration(to: .now) }

  /// Both times count from the same origin.
  package static func next(after now: Duration, period: Duration) -> Duration {
    let step = max(min(period, spacing), .milliseconds(1))
    return max(step * Int((now + period) / step), now + period / 2)
  }

  fileprivate static func add(
    _ sleeper: Int, _ continuation: CheckedContinuation<Void, Never>, at tick: Duration
  ) {
    let needsTimer = sleepers.withLock { sleepers in
      let isFirst = sleepers[tick] == nil
      sleepers[tick, default: [:]][sleeper] = continuation
      return isFirst
    }
    if needsTimer {
      let wait = Int(max(tick - elapsed, .zero) / .microseconds(1)) + 1
      DispatchQueue.global().asyncAfter(deadline: .now() + .microseconds(wait)) {
        let due = sleepers.withLock { $0.removeValue(forKey: tick) } ?? [:]
        for continuation in due.values { continuation.resume() }
      }
    }
    // An earlier cancellation has found nothing to remove.
    if Task.isCancelled { remove(sleeper, at: tick) }
  }

  fileprivate static func remove(_ sleeper: Int, at tick: Duration) {
    sleepers.withLock { $0[tick]?.removeValue(forKey: sleeper) }?.resume()
  }
}
