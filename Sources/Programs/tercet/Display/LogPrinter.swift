import APIClient
import APIDocuments
import Cluster
import Foundation
import Support

/// Prints the output of a service's containers, from all nodes.
struct LogPrinter {
  let client: OperatorClient
  let service: ServiceName
  var tail: Int?
  var since: PastTime?
  var until: PastTime?
  var follow: Bool
  var json: Bool
  /// Whether a line says how each failed task ended.
  var showsEndings = false
  /// They go to standard error, because scripts read standard output as the containers' lines.
  var failedRequests: FailedRequests?
  /// For output that the operator has not asked for: without secrets and control characters.
  var isMasked = false
  /// The nodes to ask; nil for all.
  var nodes: [String]?
  var shows: @Sendable (TaskID) -> Bool = { _ in true }

  private var managers: [OperatorClient.Manager] {
    client.nodes.filter { nodes?.contains($0.name) ?? true }
  }

  /// - Throws: `CommandFailure` if lines are missing.
  func run() async throws {
    if let node = nodes?.first(where: { node in !client.nodes.contains { $0.name == node } }) {
      throw CommandFailure(.error, "the output is on node \(node), which is not among the managers to ask")
    }
    if follow {
      await showAsTheyCome()
    } else if await showMerged() {
      return
    }
    throw CommandFailure(.error, nil)
  }

  private func report(of manager: String, _ error: String) {
    StandardError.line("tercet: lines of \(manager) are missing: \(error)")
  }

  private func lines(_ manager: OperatorClient.Manager) -> AsyncThrowingStream<
    LogLine, any Error
  > {
    client.logs(
      of: service, at: manager, tail: tail ?? (since == nil ? Self.usualTail : nil),
      sinceMilliseconds: startMilliseconds, follows: follow, isMasked: isMasked,
      untilMilliseconds: until?.milliseconds)
  }

  private var startMilliseconds: Int64? { since?.milliseconds }

  /// A node that does not answer is named for its missing lines.
  private func endedTasks(at nodes: [OperatorClient.Manager]) async -> [EndedTask] {
    guard showsEndings else { return [] }
    return await EndedTasks(ofStack: service.stack, sinceMilliseconds: startMilliseconds, at: nodes, client)
      .tasks.filter {
        $0.service == service.description && $0.endedMilliseconds >= startMilliseconds ?? 0
      }
  }

  /// A line for the end of each task that failed.
  private func endings(of tasks: [EndedTask]) -> [LogLine] {
    tasks.compactMap { task -> LogLine? in
      guard task.state == .failed || task.healthCheck != nil,
        task.endedMilliseconds <= until?.milliseconds ?? .max, let id = UInt64(task.id, radix: 36)
      else { return nil }
      // The container's last lines are above.
      var brief = task
      brief.message = task.message.map(ContainerObservation.withoutOutput)
      return LogLine(
        task: TaskID(id), slot: task.slot, node: task.node, stream: .error,
        wallClockMilliseconds: task.endedMilliseconds,
        text: "tercet: task \(task.id) \(task.state): \(brief.summary)".escapingControls)
    }
  }

  /// Runs until it is cancelled.
  private func followEndings() async {
    var shown: Set<TaskID> = []
    if tail == 0 { shown = Set(endings(of: await endedTasks(at: managers)).map(\.task)) }
    while await pause(for: .seconds(2)) {
      for line in endings(of: await endedTasks(at: managers)).sorted(by: LogText.precedes)
      where shown.insert(line.task).inserted {
        show(line)
      }
    }
  }

  /// Lines are held until all nodes have sent theirs, to be shown in the order of their time.
  static let usualTail = 1_000

  /// - Returns: whether no manager's lines are missing.
  private func showMerged() async -> Bool {
    var all: [LogLine] = []
    var failures: [(manager: String, error: String)] = []
    async let failed = failedRequests?.all()
    await withTaskGroup(of: (String, [LogLine], String?).self) { group in
      for manager in managers {
        group.addTask { await collected(manager) }
      }
      for await (manager, lines, error) in group {
        all += lines
        if let error { failures.append((manager, error)) }
      }
    }
    // Only now, because the lines have waited for the copies of the ended tasks' logs.
    let answering = managers.filter { node in !failures.contains { $0.manager == node.name } }
    let ended = await endedTasks(at: answering)
    var last: [TaskID: Int64] = [:]
    for line in all { last[line.task] = max(last[line.task] ?? 0, line.wallClockMilliseconds) }
    for var line in endings(of: ended) where tail != 0 {
      // The engine may stamp a task's last lines after its exit.
      line.wallClockMilliseconds = max(line.wallClockMilliseconds, last[line.task] ?? 0)
      all.append(line)
    }
    all.sort(by: LogText.precedes)
    let (requests, errors) = await failed ?? ([], [:])
    show(all, among: requests[...])
    for task in ended where task.lacksLines == true && since != nil {
      StandardError.line("tercet: node \(task.node) has not kept all earlier lines of task \(task.id)")
    }
    for node in answering {
      if let error = errors[node.name] { failedRequests?.report(error, at: node.name) }
    }
    for failure in failures.sorted(by: { $0.manager < $1.manager }) {
      report(of: failure.manager, failure.error)
    }
    return failures.isEmpty
  }

  private func collected(
    _ manager: OperatorClient.Manager
  ) async -> (String, [LogLine], String?) {
    var lines: [LogLine] = []
    do {
      for try await line in self.lines(manager) { lines.append(line) }
      return (manager.name, lines, nil)
    } catch {
      return (manager.name, lines, "\(error)")
    }
  }

  /// Prints lines in order of arrival. Returns when all streams have ended.
  private func showAsTheyCome() async {
    let follower = Task { await followEndings() }
    defer { follower.cancel() }
    let requests = Task { await failedRequests?.follow { StandardError.line($0.text) } }
    defer { requests.cancel() }
    await withTaskGroup(of: Void.self) { group in
      for manager in managers {
        group.addTask {
          do {
            for try await line in lines(manager) { show(line) }
          } catch {
            report(of: manager.name, "\(error)")
          }
        }
      }
    }
  }

  /// Both are in the order of their time.
  private func show(_ lines: [LogLine], among requests: ArraySlice<FailedRequest>) {
    var requests = requests
    for line in lines {
      while let next = requests.first, next.wallClockMilliseconds < line.wallClockMilliseconds {
        StandardError.line(requests.removeFirst().text)
      }
      show(line)
    }
    for request in requests { StandardError.line(request.text) }
  }

  private func show(_ line: LogLine) {
    guard shows(line.task) else { return }
    guard !json else { return Terminal.standardOutput.line(JSON.text(LogRecord(line))) }
    Terminal.standardOutput.writeUnescaped(LogText.text(line) + "\n")
  }
}

/// A line with `--json`. It names its task as `tercet ps` does.
private struct LogRecord: Encodable {
  let task: String
  let slot: Int
  let node: String
  let stream: LogLine.Stream
  let wallClockMilliseconds: Int64
  let text: String

  init(_ line: LogLine) {
    task = line.task.description
    slot = line.slot
    node = line.node
    stream = line.stream
    wallClockMilliseconds = line.wallClockMilliseconds
    text = line.text
  }
}

enum LogText {
  static func text(_ line: LogLine) -> String {
    "\(ClockTime.text(line.wallClockMilliseconds))  \(line.node).\(line.slot)  \(line.text)"
  }

  static func precedes(_ left: LogLine, _ right: LogLine) -> Bool {
    (left.wallClockMilliseconds, left.node, left.slot) < (right.wallClockMilliseconds, right.node, right.slot)
  }
}
