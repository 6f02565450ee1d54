internal import Support
internal import Timing

/// Runs an operation and cancels it when it takes too long.
///
/// - Parameter pulse: the operation's heartbeat; each beat restarts the timeout.
/// - Throws: `DockerError.timedOut`, or the operation's error.
func withDeadline<Value: Sendable>(
  _ timeout: Duration, after pulse: Pulse = Pulse(), what: String,
  _ operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
  try await Support.withDeadline(
    .nanoseconds(timeout.nanoseconds), after: pulse,
    throwing: DockerError.timedOut(what: what, seconds: max(1, timeout.milliseconds / 1000)), operation)
}

func sleep(_ duration: Duration) async throws {
  try await Task.sleep(for: .nanoseconds(duration.nanoseconds))
}

/// Runs at most one operation per key; concurrent callers share its result. Otherwise the engine would create
/// two networks with the same name, or pull an image twice.
actor SingleFlight {
  private var running: [String: Task<Void, any Error>] = [:]

  /// Waits for the operation under way, whatever its result.
  func join(_ key: String) async { _ = await running[key]?.result }

  func run(_ key: String, _ operation: @escaping @Sendable () async throws -> Void) async throws {
    if let task = running[key] { return try await task.value }
    let task = Task { try await operation() }
    running[key] = task
    defer { running[key] = nil }
    try await task.value
  }
}
