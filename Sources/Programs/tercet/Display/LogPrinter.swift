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
  var follow: Bool
  var json: Bool
  /// Whether a line says how each failed task ended.
  var showsEndings = false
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
      sinceMilliseconds: startMilliseconds, follows: follow, isMasked: isMasked)
  }

  private var startMilliseconds: Int64? { since?.milliseconds }

  /// A line for the end of each task that failed. A node that does not answer is named for its missing lines.
  private func endings() async -> [LogLine] {
    guard showsEndings else { return [] }
    let start = startMilliseconds ?? 0
    return await EndedTasks(ofStack: service.stack, at: managers, client).tasks.compactMap {
      task -> LogLine? in
      guard task.service == service.description, task.state == .failed || task.healthCheck != nil,
        task.endedMilliseconds >= start, let id = UInt64(task.id, radix: 36)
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
    if tail == 0 { shown = Set(await endings().map(\.task)) }
    while await pause(for: .seconds(2)) {
      for line in await endings().sorted(by: LogText.precedes) where shown.insert(line.task).inserted {
        show(line)
      }
    }
  }

  /// Lines are held until all nodes have sent theirs, to be shown in the order of their time.
  private static let usualTail = 1_000

  /// - Returns: whether no manager's lines are missing.
  private func showMerged() async -> Bool {
    var all: [LogLine] = []
    var failures: [(manager: String, error: String)] = []
    async let ends = endings()
    await withTaskGroup(of: (String, [LogLine], String?).self) { group in
      for manager in managers {
        group.addTask { await collected(manager) }
      }
      for await (manager, lines, error) in group {
        all += lines
        if let error { failures.append((manager, error)) }
      }
    }
    var last: [TaskID: Int64] = [:]
    for line in all { last[line.task] = max(last[line.task] ?? 0, line.wallClockMilliseconds) }
    for var line in await ends where tail != 0 {
      // The engine may stamp a task's last lines after its exit.
      line.wallClockMilliseconds = max(line.wallClockMilliseconds, last[line.task] ?? 0)
      all.append(line)
    }
    for line in all.sorted(by: LogText.precedes) { show(line) }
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
    let follower = _Concurrency.Task { await followEndings() }
    defer { follower.cancel() }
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
