// The ways to wait for something that sends no notification. Each tries at once, and again after each interval.
//
// - A short interval grows with the wait, because on an overloaded machine the attempts delay what they wait for.
// - The limit is checked between attempts and interrupts none; `withDeadline` does that.
// - Cancellation ends the pause between two attempts with `CancellationError`.
// - An attempt runs on the caller's actor, so it may block if the caller may.
// - The forms without a limit are for attempts that throw when they have waited long enough.

import Glibc

/// The pause between two attempts. It prolongs a wait by a tenth at most, and by no more than a quarter of a second.
package func pollingPause(atLeast interval: Duration, afterWaiting waited: Duration) -> Duration {
  max(interval, min(waited / 10, .milliseconds(250)))
}

/// Returns the first value of `attempt`, or nil once `limit` has passed.
///
/// - Parameter interval: evaluated before each pause.
package nonisolated(nonsending) func waitFor<Value>(
  every interval: @autoclosure () -> Duration, within limit: Duration,
  _ attempt: nonisolated(nonsending) () async throws -> Value?
) async throws -> Value? {
  let deadline = ContinuousClock.now + limit
  return try await waitFor(every: interval()) { () -> Value?? in
    if let value = try await attempt() { return .some(value) }
    return ContinuousClock.now < deadline ? .none : .some(nil)
  }
}

/// Returns the first value of `attempt`.
package nonisolated(nonsending) func waitFor<Value>(
  every interval: @autoclosure () -> Duration, _ attempt: nonisolated(nonsending) () async throws -> Value?
) async throws -> Value {
  let began = ContinuousClock.now
  while true {
    if let value = try await attempt() { return value }
    try await Task.sleep(for: pollingPause(atLeast: interval(), afterWaiting: .now - began))
    // Swift 6.3 leaves out the return to the caller's actor unless synchronous code follows. `PollingTests` checks it.
    try Task.checkCancellation()
  }
}

/// Returns whether the condition came true within `limit`.
package nonisolated(nonsending) func waitUntil(
  every interval: @autoclosure () -> Duration, within limit: Duration,
  _ condition: nonisolated(nonsending) () async throws -> Bool
) async throws -> Bool {
  try await waitFor(every: interval(), within: limit) { try await condition() ? true : nil } ?? false
}

package nonisolated(nonsending) func waitUntil(
  every interval: Duration, _ condition: nonisolated(nonsending) () async throws -> Bool
) async throws {
  try await waitFor(every: interval) { try await condition() ? () : nil }
}

/// Repeats an operation that fails for a transient reason.
///
/// - Parameter isTransient: is not asked once `limit` has passed, so it may announce the next attempt.
/// - Throws: the operation's last error.
package nonisolated(nonsending) func retry<Value>(
  every interval: Duration, within limit: Duration,
  _ operation: nonisolated(nonsending) () async throws -> Value,
  while isTransient: (any Error) -> Bool
) async throws -> Value {
  let deadline = ContinuousClock.now + limit
  return try await waitFor(every: interval) { () -> Value? in
    do {
      return .some(try await operation())
    } catch {
      guard ContinuousClock.now < deadline, isTransient(error) else { throw error }
      return .none
    }
  }
}

/// Like `waitUntil`, but blocks the thread and ignores cancellation.
package func blockUntil(every interval: Duration, within limit: Duration, _ condition: () -> Bool) -> Bool {
  let began = ContinuousClock.now
  while !condition() {
    let waited = ContinuousClock.now - began
    guard waited < limit else { return false }
    usleep(UInt32(pollingPause(atLeast: interval, afterWaiting: waited) / .microseconds(1)))
  }
  return true
}

/// The pause of a periodic loop: `repeat { … } while await pause(for: period)`. Returns false, and early, when the task is
/// cancelled.
@discardableResult
package func pause(for duration: Duration) async -> Bool { (try? await Task.sleep(for: duration)) != nil }
