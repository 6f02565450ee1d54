import Support

/// The time limit of a wait, which its goal can extend. The actor guards the limit.
actor WaitLimit {
  private var limit: TimeLimit
  private let start = ContinuousClock.now

  init(_ limit: TimeLimit) { self.limit = limit }

  func extend(to longer: TimeLimit) {
    if longer.duration > limit.duration { limit = longer }
  }

  /// Returns the limit once it has passed.
  func expiry() async throws -> TimeLimit {
    while ContinuousClock.now < start + limit.duration {
      // A cancelled sleep keeps its task until it would have ended.
      let remaining = start + limit.duration - ContinuousClock.now
      guard await pause(for: min(remaining, .seconds(5))) else { throw CancellationError() }
    }
    return limit
  }
}
