internal import Cluster
internal import Support

/// A file with about 1 MiB of an ended task's earlier lines. A query can skip it by its name alone.
struct LogSegment: Sendable {
  static let fullBytes = 1 << 20

  let task: TaskID
  let number: Int
  var lineCount = 0
  var newestNanoseconds: Int64 = 0
  /// The size on disk.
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
    return (splitter.lines(in: bytes) + [splitter.finish()]).compactMap { Self(stored: $0) }
  }

  private init?(stored line: [UInt8]) {
    let space = UInt8(ascii: " ")
    guard let timeEnd = line.firstIndex(of: space),
      let streamEnd = line[(timeEnd + 1)...].firstIndex(of: space)
    else { return nil }
    func text(_ range: Range<Int>) -> String { String(decoding: line[range], as: UTF8.self) }
    guard let time = Int64(text(0..<timeEnd)),
      let stream = LogLine.Stream(rawValue: text(timeEnd + 1..<streamEnd))
    else { return nil }
    self.init(stream: stream, nanoseconds: time, text: text(streamEnd + 1..<line.count))
  }
}
