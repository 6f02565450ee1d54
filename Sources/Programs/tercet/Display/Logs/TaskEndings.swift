import APIDocuments
import Cluster

/// Puts a line for the end of each failed task among one node's lines, after that task's last line.
struct TaskEndings {
  /// The engine may stamp a task's last lines after its exit. So the lines after an exit are held for this long, or
  /// up to this number.
  private static let lateMilliseconds: Int64 = 1_000
  private static let maximumHeldLines = 10_000

  /// The pending lines, in the order of their time.
  private var pending: ArraySlice<LogLine>
  private var held: [LogLine] = []

  init(_ endings: [LogLine]) {
    pending = endings.sorted { $0.wallClockMilliseconds < $1.wallClockMilliseconds }[...]
  }

  /// The task's line, or nil unless the task has failed.
  static func line(for task: EndedTask) -> LogLine? {
    guard task.state == .failed || task.healthCheck != nil, let id = UInt64(task.id, radix: 36) else {
      return nil
    }
    // The container's last lines are above.
    var brief = task
    brief.message = task.message.map(ContainerObservation.withoutOutput)
    return LogLine(
      task: TaskID(id), slot: task.slot, node: task.node, stream: .error,
      wallClockMilliseconds: task.endedMilliseconds,
      text: "tercet: task \(task.id) \(task.state): \(brief.summary)".escapingControls)
  }

  /// Takes the node's next lines, and returns those that can be shown now.
  mutating func add(_ lines: [LogLine]) -> [LogLine] {
    held += lines
    let newest = held.last?.wallClockMilliseconds ?? .min
    let wait = held.count > Self.maximumHeldLines ? 0 : Self.lateMilliseconds
    while let ending = pending.first, ending.wallClockMilliseconds + wait < newest { placeNext() }
    let limit = pending.first?.wallClockMilliseconds ?? .max
    let ready = Array(held.prefix { $0.wallClockMilliseconds <= limit })
    held.removeFirst(ready.count)
    return ready
  }

  /// The remaining lines, after the node's last.
  mutating func finish() -> [LogLine] {
    while !pending.isEmpty { placeNext() }
    return held
  }

  private mutating func placeNext() {
    var ending = pending.removeFirst()
    let lastLine = held.last { $0.task == ending.task }
    ending.wallClockMilliseconds = max(ending.wallClockMilliseconds, lastLine?.wallClockMilliseconds ?? .min)
    let place = held.firstIndex { $0.wallClockMilliseconds > ending.wallClockMilliseconds }
    held.insert(ending, at: place ?? held.count)
  }
}
