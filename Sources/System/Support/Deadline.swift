// Support: small helpers that drivers, servers and programs share. The pure core does not use it.

import Synchronization

/// It took too long.
package struct DeadlineExceeded: Error {
  package init() {}
}

/// Runs an operation, and cancels it when it takes too long.
///
/// - Parameter pulse: the limit counts from its last beat, so an operation that makes progress can extend it.
/// - Throws: `timeoutError`, or what `body` throws.
package func withDeadline<Value: Sendable>(
  _ limit: Duration, after pulse: Pulse = Pulse(), throwing timeoutError: any Error = DeadlineExceeded(),
  _ body: @escaping @Sendable () async throws -> Value
) async throws -> Value {
  try await withThrowingTaskGroup(of: Value.self) { group in
    group.addTask(operation: body)
    group.addTask {
      // A cancelled sleep keeps its task, about 5 kB, until it would have ended.
      while let rest = pulse.rest(of: limit) { try await Task.sleep(for: min(rest, .seconds(5))) }
      throw timeoutError
    }
    defer { group.cancelAll() }
    guard let first = try await group.next() else { preconditionFailure("the group has two tasks") }
    return first
  }
}

/// The time of an operation's last progress.
package final class Pulse: Sendable {
  private let last = Mutex(ContinuousClock.now)

  package init() {}

  package func beat() { last.withLock { $0 = .now } }

  /// The remainder of `time` since the last beat; nil when it has elapsed.
  func rest(of time: Duration) -> Duration? {
    let rest = time - (ContinuousClock.now - last.withLock { $0 })
    return rest > .zero ? rest : nil
  }
}
