/// Joins messages of one container to lines. Each message begins with its time; a line of more than 16 KiB comes in
/// several messages, of which only the last ends in a newline.
package struct LogLines {
  package struct Line: Equatable, Sendable {
    package let stream: LogLine.Stream
    package let nanoseconds: Int64
    package let text: String

    package init(stream: LogLine.Stream, nanoseconds: Int64, text: String) {
      self.stream = stream
      self.nanoseconds = nanoseconds
      self.text = text
    }
  }

  /// Longer lines are split, which bounds the memory for output without newlines.
  static let maximumLineBytes = 256 << 10

  private struct Open {
    let stream: LogLine.Stream
    let nanoseconds: Int64
    var bytes: ArraySlice<UInt8>
  }

  /// The open lines, at most one for each output.
  private var open: [Open] = []
  /// The time of the last message that had one.
  private var nanoseconds: Int64 = 0

  package init() {}

  /// The line that ends with this message, if one does.
  package mutating func line(after message: [UInt8], on stream: LogLine.Stream) -> Line? {
    guard !message.isEmpty else { return nil }
    var text = message[...]
    if let space = message.prefix(40).firstIndex(of: UInt8(ascii: " ")),
      let time = Timestamp.nanoseconds(bytes: message[..<space])
    {
      nanoseconds = time
      text = message[(space + 1)...]
    }
    var line = Open(stream: stream, nanoseconds: nanoseconds, bytes: text)
    if let place = open.firstIndex(where: { $0.stream == stream }) {
      line = open.remove(at: place)
      line.bytes += text
    }
    guard line.bytes.last == UInt8(ascii: "\n") || line.bytes.count > Self.maximumLineBytes else {
      open.append(line)
      return nil
    }
    return Self.finished(line)
  }

  /// Lines that had no newline when the container ended.
  package mutating func finish() -> [Line] {
    defer { open = [] }
    return open.sorted { $0.nanoseconds < $1.nanoseconds }.map(Self.finished)
  }

  private static func finished(_ line: Open) -> Line {
    var bytes = line.bytes
    if bytes.last == UInt8(ascii: "\n") { bytes = bytes.dropLast() }
    if bytes.last == UInt8(ascii: "\r") { bytes = bytes.dropLast() }
    return Line(
      stream: line.stream, nanoseconds: line.nanoseconds, text: String(decoding: bytes, as: UTF8.self))
  }
}
