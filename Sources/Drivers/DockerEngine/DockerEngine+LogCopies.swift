internal import Cluster
internal import Logging
internal import Support
internal import Synchronization
internal import Timing

// MARK: Keeping the output of ended tasks

// A container's removal waits only for the tail of its log, and for the first line of the rest. Docker opens all of a
// log's files before it sends a line, and keeps reading them after it has deleted them. So the rest is copied in the
// background, one log at a time.

extension DockerEngine {
  private static let tailLines = 5_000

  /// Returns when the container may be removed.
  func archiveLog(of details: ContainerDetails, task: TaskID) async {
    guard let archive else { return }
    try? await flights.run("log \(details.id)") { [self] in
      guard await archive.lacksLog(of: task) else { return }
      let tail = LogTail()
      // Some log drivers cannot be read; the record stays without lines.
      try? await withDeadline(.seconds(10), what: "read the container's log") {
        try await self.read(details, LogSpan(tail: Self.tailLines)) { tail.append($0) }
      }
      let lines = tail.lines
      await archive.store(tail: lines, of: task)
      guard let first = lines.first else { return }
      let (opening, opened) = AsyncStream.makeStream(of: Void.self)
      Task {
        await self.copyLines(of: details, task: task, before: first, to: archive) { opened.finish() }
        opened.finish()
      }
      try await withDeadline(.seconds(5), what: "open the container's log") { for await _ in opening {} }
    }
  }

  private func copyLines(
    of details: ContainerDetails, task: TaskID, before end: LogLines.Line, to archive: TaskArchive,
    didOpen: @escaping @Sendable () -> Void
  ) async {
    let pulse = Pulse()
    var isComplete = false
    do {
      isComplete = try await withDeadline(.seconds(60), after: pulse, what: "copy the container's log") {
        var writer = SegmentWriter(task: task, archive: archive, pulse: pulse, didBegin: didOpen)
        var hasReachedTail = false
        do {
          try await self.read(details, LogSpan()) { line in
            // The tail may begin within a long line, so the texts may differ.
            hasReachedTail = line.nanoseconds == end.nanoseconds && line.stream == end.stream
            if hasReachedTail { throw CancellationError() }
            try await writer.append(line)
          }
        } catch is CancellationError where hasReachedTail {
          // The remaining lines are saved already.
        }
        try await writer.flush()
        return hasReachedTail
      }
    } catch is CancellationError {
      // The archive has declined the lines.
    } catch {
      logger.warning(
        "cannot read an ended task's earlier lines", metadata: ["task": "\(task)", "error": "\(error)"])
    }
    await archive.endCopy(of: task, isComplete: isComplete)
  }
}

/// Collects lines into segments. The first line waits until it is this log's turn.
private struct SegmentWriter {
  private let archive: TaskArchive
  private let pulse: Pulse
  private let didBegin: @Sendable () -> Void
  private var segment: LogSegment
  private var bytes: [UInt8] = []

  init(task: TaskID, archive: TaskArchive, pulse: Pulse, didBegin: @escaping @Sendable () -> Void) {
    self.archive = archive
    self.pulse = pulse
    self.didBegin = didBegin
    segment = LogSegment(task: task, number: 0)
  }

  mutating func append(_ line: LogLines.Line) async throws {
    if segment.number == 0, bytes.isEmpty { try await begin() }
    bytes += line.stored.utf8
    segment.lineCount += 1
    segment.newestNanoseconds = max(segment.newestNanoseconds, line.nanoseconds)
    if bytes.count >= LogSegment.fullBytes { try await flush() }
  }

  mutating func flush() async throws {
    guard !bytes.isEmpty else { return }
    try await archive.store(bytes, as: segment)
    segment = LogSegment(task: segment.task, number: segment.number + 1)
    bytes.removeAll(keepingCapacity: true)
    pulse.beat()
  }

  private func begin() async throws {
    guard await archive.enqueueCopy(of: segment.task) else { throw CancellationError() }
    didBegin()
    try await waitUntil(every: .milliseconds(200)) {
      pulse.beat()
      return await archive.copies.first == segment.task
    }
  }
}

/// The last lines that fit into a segment. The lock guards them.
private final class LogTail: Sendable {
  private let kept = Mutex((lines: ArraySlice<LogLines.Line>(), bytes: 0))

  var lines: [LogLines.Line] { kept.withLock { Array($0.lines) } }

  func append(_ line: LogLines.Line) {
    // The time and the stream take 28 bytes.
    func size(_ line: LogLines.Line) -> Int { line.text.utf8.count + 28 }
    kept.withLock { kept in
      kept.lines.append(line)
      kept.bytes += size(line)
      while kept.bytes > LogSegment.fullBytes, let first = kept.lines.popFirst() {
        kept.bytes -= size(first)
      }
    }
  }
}
