import APIDocuments
import DequeModule

/// The position in a followed log, from which the next connection resumes.
struct LogPosition<Line: TimedLine> {
  /// Lines of several containers come only nearly in the order of their time.
  private static var overlapMilliseconds: Int64 { 1_000 }

  /// The time to resume from; nil before the first line.
  private(set) var startMilliseconds: Int64?
  /// The lines since then, in the order in which they came.
  private var recent: Deque<Line> = []
  /// How often the new connection will repeat each of them.
  private var repeated: [Line: Int] = [:]

  /// Call this before each reconnection.
  mutating func reopen() { repeated = Dictionary(recent.map { ($0, 1) }, uniquingKeysWith: +) }

  /// Whether the line has not come before.
  mutating func take(_ line: Line) -> Bool {
    if let count = repeated[line] {
      repeated[line] = count > 1 ? count - 1 : nil
      return false
    }
    let start = max(startMilliseconds ?? 0, line.wallClockMilliseconds - Self.overlapMilliseconds)
    startMilliseconds = start
    // An older line will not come again, and another container may have a long backlog of such lines.
    if line.wallClockMilliseconds >= start { recent.append(line) }
    while let first = recent.first, first.wallClockMilliseconds < start { recent.removeFirst() }
    return true
  }
}
