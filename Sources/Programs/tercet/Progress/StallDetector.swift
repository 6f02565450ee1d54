/// Detects a goal that makes no progress. That needs a timer, because no report arrives then.
actor StallDetector {
  static let tickInterval = Duration.milliseconds(100)

  /// Ticks are counted instead of time: a command that was suspended, as by Ctrl-Z, has reports yet to read.
  private var halt: (reason: String, ticks: Int)?

  func note(_ progress: Progress) {
    guard case .halted(let reason) = progress else {
      halt = nil
      return
    }
    halt = (reason, halt?.ticks ?? 0)
  }

  /// Returns the reason once there has been no progress for `patience`.
  func tick(patience: Duration) -> String? {
    halt?.ticks += 1
    return halt.flatMap { Self.tickInterval * $0.ticks >= patience ? $0.reason : nil }
  }

  /// Waits until there has been no progress for `patience`, and returns the reason.
  func reason(after patience: Duration) async throws -> String {
    while true {
      try await Task.sleep(for: Self.tickInterval)
      if let reason = tick(patience: patience) { return reason }
    }
  }
}
