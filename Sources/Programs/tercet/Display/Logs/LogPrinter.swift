import APIClient
import APIDocuments
import Cluster
import Foundation
import Support

/// Prints the output of a service's or a stack's containers, from all nodes.
struct LogPrinter {
  let client: OperatorClient
  let scope: LogScope
  var range: LogRange
  var json: Bool
  /// Whether a line says how each failed task ended.
  var showsEndings = false
  var failedRequests: FailedRequests?
  /// Whether secrets and control characters are masked, for output that the operator has not asked for.
  var isMasked = false
  /// The nodes to ask; nil for all.
  var nodes: [String]?
  var shows: @Sendable (TaskID) -> Bool = { _ in true }

  private var managers: [OperatorClient.Manager] {
    client.nodes.filter { nodes?.contains($0.name) ?? true }.sorted { $0.name < $1.name }
  }

  private var isStack: Bool { scope == .stack(scope.stack) }

  /// Scripts rely on getting one service's output unchanged.
  private var format: LogText { LogText(keepsControls: !isStack && isatty(STDOUT_FILENO) == 0) }

  /// - Throws: `CommandFailure` if lines are missing.
  func run() async throws {
    if let node = nodes?.first(where: { node in !client.nodes.contains { $0.name == node } }) {
      throw CommandFailure(.error, "the output is on node \(node), which is not among the managers to ask")
    }
    let gaps = LogGaps(of: "lines", reportsAtOnce: range.follows)
    let logs = managers.map { entries(at: $0, noting: gaps) }
    if range.follows { await follow(logs) } else { try await showMerged(logs, gaps) }
    if range.follows || !gaps.nodes.isEmpty { throw CommandFailure(.error, nil) }
  }

  private func showMerged(_ logs: [LogEntry.Batches], _ gaps: LogGaps) async throws {
    let requestGaps = LogGaps(of: failedRequests?.subject ?? "requests")
    let requests = failedRequests?.entries(noting: requestGaps) { LogEntry(diagnostic: $0) }
    try await LogEntry.showMerged(logs + (requests ?? []))
    let incomplete = gaps.nodes
    if range.sinceMilliseconds != nil {
      // Only now, because the lines have waited for the copies of the ended tasks' logs.
      for task in await endedTasks(at: managers.filter { !incomplete.contains($0.name) })
      where task.lacksLines == true {
        StandardError.line("tercet: node \(task.node) has not kept all earlier lines of task \(task.id)")
      }
    }
    requestGaps.report(except: incomplete)
    gaps.report()
  }

  /// Returns when all streams have ended.
  private func follow(_ logs: [LogEntry.Batches]) async {
    let follower = Task { await followEndings() }
    defer { follower.cancel() }
    let requests = Task { await failedRequests?.follow { LogEntry.show([LogEntry(diagnostic: $0)]) } }
    defer { requests.cancel() }
    await LogEntry.showAsTheyCome(logs)
  }

  private func entries(at manager: OperatorClient.Manager, noting gaps: LogGaps) -> LogEntry.Batches {
    LogEntry.producing { yield in
      let log = client.logs(of: scope, range, at: manager, isMasked: isMasked)
      var format = self.format
      var endings = TaskEndings(range.follows || range.tail == 0 ? [] : await self.endings(at: [manager]))
      await gaps.read(at: manager.name) {
        log
      } take: { lines in
        // A manager of 0.6.0 interleaves its containers' lines as they come.
        let sorted = lines.sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }
        try await yield(entries(of: endings.add(sorted), &format))
      }
      try await yield(entries(of: endings.finish(), &format))
    }
  }

  private func entries(of lines: [LogLine], _ format: inout LogText) -> [LogEntry] {
    var sources: [TaskID: String] = [:]
    return lines.filter { shows($0.task) }.map { line in
      guard !json else { return LogEntry(line.wallClockMilliseconds, LogText.json(line.printedJSON)) }
      let source = sources[line.task] ?? self.source(of: line)
      sources[line.task] = source
      return LogEntry(line.wallClockMilliseconds, format.line(line.text, of: line, from: source))
    }
  }

  /// The columns between the time and the text, which all lines of a task share.
  private func source(of line: LogLine) -> String {
    let service = line.service.map { "\($0.dropFirst(scope.stack.count + 1))  " } ?? ""
    return "\(service)\(line.node).\(line.slot)"
  }

  /// A node that does not answer is named for its missing lines.
  private func endedTasks(at nodes: [OperatorClient.Manager]) async -> [EndedTask] {
    guard showsEndings else { return [] }
    let since = range.sinceMilliseconds
    return await EndedTasks(ofStack: scope.stack, sinceMilliseconds: since, at: nodes, client).tasks.filter {
      (isStack || ServiceName($0.service).map(LogScope.service) == scope)
        && $0.endedMilliseconds >= since ?? 0
    }
  }

  /// A line for the end of each task that failed, in the order of their time.
  private func endings(at nodes: [OperatorClient.Manager]) async -> [LogLine] {
    await endedTasks(at: nodes).filter { $0.endedMilliseconds <= range.untilMilliseconds ?? .max }
      .sorted { $0.endedMilliseconds < $1.endedMilliseconds }
      .compactMap { task in
        var line = TaskEndings.line(for: task)
        if isStack { line?.service = task.service }
        return line
      }
  }

  /// Runs until it is cancelled.
  private func followEndings() async {
    var format = self.format
    var shown: Set<TaskID> = []
    if range.tail == 0 { shown = Set(await endings(at: managers).map(\.task)) }
    while await pause(for: .seconds(2)) {
      let new = await endings(at: managers).filter { shown.insert($0.task).inserted }
      LogEntry.show(entries(of: new, &format))
    }
  }
}
