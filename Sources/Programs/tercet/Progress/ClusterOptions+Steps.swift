import Support

// Commands that take several steps themselves, and poll for the result of each.

extension ClusterOptions {
  /// With `--json`, standard output is for the result.
  func say(_ text: String) { json ? StandardError.line(text) : Terminal.standardOutput.line(text) }

  func wait(
    _ goal: String, within timeout: TimeLimit, for steady: Duration = .zero,
    _ obstacles: () async throws -> [String]
  ) async throws {
    try await ObstacleWait(timeout: timeout, isSilent: json).until(goal, for: steady, obstacles)
  }
}

struct ObstacleWait {
  let timeout: TimeLimit
  let isSilent: Bool

  /// Waits until there has been no obstacle for `steady`. A failed request counts as an obstacle.
  func until(_ goal: String, for steady: Duration, _ obstacles: () async throws -> [String]) async throws {
    var lastObstacle = ContinuousClock.now
    var shown: [String] = []
    var display = ProgressDisplay(isSilent: isSilent)
    let isReached = try await waitUntil(every: .milliseconds(500), within: timeout.duration) {
      var found: [String]
      do { found = try await obstacles() } catch { found = ["\(error)"] }
      if found.isEmpty { return ContinuousClock.now - lastObstacle >= steady }
      lastObstacle = .now
      shown = found
      display.show(found.map { .init(name: "waiting until \(goal)", text: $0) })
      return false
    }
    guard isReached else {
      throw CommandFailure(.unfinished, "waited \(timeout) until \(goal): \(shown.joined(separator: "; "))")
    }
  }
}
