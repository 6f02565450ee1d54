internal import Cluster
internal import Support

/// A file with about 1 MiB of an ended task's earlier lines. A query can skip it by its name alone.
struct LogSegment: Sendable {
  static let fullBytes = 1 << 20

  let task: TaskID
  let number: Int
  var lineCount = 0
  var newestNanoseconds: Int64 = 0
  /// On disk.
  var bytes = 0

  var name: String { "\(task).\(number).\(lineCount).\(newestNanoseconds).segment" }
}

extension LogSegment {
  init?(name: String) {
    let parts = name.split(separator: ".").map(String.init)
    guard parts.count == 5, parts[4] == "segment", let task = Labels.taskID(parts[0]),
      let number = Int(parts[1]), let count = Int(parts[2]), let newest = Int64(parts[3])
    else { return nil }
    self.init(task: task, number: number, lineCount: count, newestNanoseconds: newest)
  }
}

extension LogLines.Line {
  /// The line's form in a segment and in a tail.
  var stored: String { "\(nanoseconds) \(stream.rawValue) \(text)\n" }

  static func all(storedIn bytes: [UInt8]) -> [Self] {
    var splitter = LineSplitter()
    return (splitter.lines(in: bytes) + [splitter.finish()]).compactMap { line -> Self? in
      let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }
      guard parts.count == 3, let time = Int64(parts[0]), let stream = LogLine.Stream(rawValue: parts[1])
      else { return nil }
      return Self(stream: stream, nanoseconds: time, text: parts[2])
    }
  }
}
