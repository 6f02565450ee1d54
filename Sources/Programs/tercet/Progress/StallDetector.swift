/// Detects a goal that makes no progress. That needs a timer, because no report arrives then.
actor StallDetector {
  private var halt: (reason: String, since: ContinuousClock.Instant)?

  func note(_ progress: Progress) {
    guard case .halted(let reason) = progress else {
      halt = nil
      return
    }
    halt = (reason, halt?.since ?? .now)
  }

  /// Waits until there has been no progress for `patience`, and returns the reason.
  func reason(after patience: Duration) async throws -> String {
    while true {
      if let halt, halt.since + patience <= .now { return halt.reason }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}
