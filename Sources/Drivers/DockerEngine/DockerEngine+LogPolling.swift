internal import Cluster
internal import Support

// Before Docker 23, a followed log skips the unread end of a file that is rotated (`handleRotate` in moby's
// `daemon/logger/loggerutils/follow.go`). A request that does not follow reads all files, so such an engine is polled.

extension DockerEngine {
  private static let logPollInterval = Swift.Duration.milliseconds(500)
  /// A poll tries these tails until one reaches back to the known lines. `since` would make the engine read the whole log.
  private static let polledTails: [Int?] = [16, 1_000, 50_000, nil]

  func followsAcrossRotations() async throws -> Bool {
    try await client.offeredVersions().upperBound >= EngineVersion(major: 1, minor: 42)
  }

  /// Follows a task's log until its container has ended.
  func poll(
    _ container: ContainerDetails, of task: TaskID, _ span: LogSpan,
    _ deliver: (LogLines.Line) async throws -> Void
  ) async throws {
    var position = PolledPosition(startNanoseconds: Self.wallClockMilliseconds * 1_000_000)
    var backlog = span
    backlog.follows = false
    try await read(container, backlog) { line in
      position.note(line)
      try await deliver(line)
    }
    var isRunning = true
    while isRunning {
      guard await pause(for: Self.logPollInterval) else { throw CancellationError() }
      let known = position
      func deliverIfNew(_ line: LogLines.Line) async throws {
        guard known.precedes(line), line.nanoseconds >= span.sinceNanoseconds ?? .min,
          line.nanoseconds <= span.untilNanoseconds ?? .max
        else { return }
        position.note(line)
        try await deliver(line)
      }
      do {
        if let details = try await details(of: container.id) {
          isRunning = ["running", "paused", "restarting"].contains(details.state.status)
          try await read(container, backTo: known.newestNanoseconds, deliverIfNew)
          continue
        }
      } catch DockerError.refused(_, let status, _) where status == 404 || status == 409 {
        // The container is being removed, and the archive has its last lines.
      }
      try await archive?.read(task, LogSpan(sinceNanoseconds: known.newestNanoseconds), deliverIfNew)
      return
    }
  }

  /// Reads the lines after a time, and some before it.
  private func read(
    _ container: ContainerDetails, backTo nanoseconds: Int64, _ deliver: (LogLines.Line) async throws -> Void
  ) async throws {
    for tail in Self.polledTails {
      var reachesBack = tail == nil
      var isTooShort = false
      do {
        return try await read(container, LogSpan(tail: tail)) { line in
          isTooShort = !reachesBack && line.nanoseconds > nanoseconds
          if isTooShort { throw CancellationError() }
          reachesBack = true
          try await deliver(line)
        }
      } catch is CancellationError where isTooShort {
        continue
      }
    }
  }
}

/// The lines of a polled log that have been delivered. The engine stamps the two outputs separately, so only the lines
/// of one output are strictly in the order of their time.
private struct PolledPosition {
  /// Earlier lines were not asked for, unless the first read has delivered them.
  let startNanoseconds: Int64
  private var last: [LogLine.Stream: Int64] = [:]

  init(startNanoseconds: Int64) { self.startNanoseconds = startNanoseconds }

  var newestNanoseconds: Int64 { max(startNanoseconds, last.values.max() ?? .min) }

  func precedes(_ line: LogLines.Line) -> Bool {
    line.nanoseconds > max(startNanoseconds, last[line.stream] ?? .min)
  }

  mutating func note(_ line: LogLines.Line) { last[line.stream] = line.nanoseconds }
}
