internal import Glibc
internal import Support

/// Reads a server's log in chunks, across its files. It keeps a position in each file, so a rotation neither loses nor
/// repeats a line. Its calls block.
package struct ServerLogReader: Sendable {
  /// Longer lines are split, which bounds the memory.
  private static let maximumLineBytes = 256 << 10
  /// The times of concurrent sessions' entries, and a file's modification time, are only nearly in order.
  private static let slackMilliseconds: Int64 = 1_000

  private struct Position {
    var offset = 0
    /// The offset at which reading ends; nil while the log is followed.
    var end: Int?
    var splitter = LineSplitter()
    /// The next line is the rest of a line that was split.
    var isWithinLine = false
    /// The time of the last entry that had one.
    var milliseconds: Int64?
    var filter: ServerLogFilter?
  }

  private let directory: String
  private let query: ServerLogQuery
  private let time: ServerLogTime
  private var positions: [ServerLogFile.Identity: Position] = [:]

  /// - Throws: `PostgresError` if the directory is missing or a file cannot be read.
  package init(directory: String, _ query: ServerLogQuery) throws {
    self.directory = directory
    self.query = query
    time = ServerLogTime(timeZone: query.timeZone)
    guard Directory.exists(directory) else {
      throw PostgresError.file(operation: "read", path: directory, code: ENOENT)
    }
    var remaining = query.tail
    for file in ServerLogFile.all(in: directory).reversed() {
      var position = Position(end: query.follows ? nil : file.size, filter: query.filter)
      if file.modifiedNanoseconds / 1_000_000 + Self.slackMilliseconds < query.sinceMilliseconds ?? 0 {
        position.offset = file.size
      } else if let count = remaining {
        let start = try file.start(ofLast: count)
        position.offset = start.offset
        remaining = count - start.found
      }
      positions[file.identity] = position
    }
  }

  /// The query's lines in the next chunk, which may be none. Nil when everything that is there now has been read.
  package mutating func next() throws -> [ServerLogLine]? {
    let files = ServerLogFile.all(in: directory)
    let present = Set(files.map(\.identity))
    positions = positions.filter { present.contains($0.key) }
    for file in files {
      let first = Position(end: query.follows ? nil : 0, filter: query.filter)
      var position = positions[file.identity] ?? first
      // An operator has emptied the file.
      if file.size < position.offset { position = first }
      let end = min(position.end ?? .max, file.size)
      let bytes =
        position.offset < end
        ? try file.bytes(position.offset..<min(end, position.offset + ServerLogFile.chunkBytes)) : []
      position.offset += bytes.count
      let found = bytes.isEmpty ? nil : lines(in: bytes, of: file, &position)
      positions[file.identity] = position
      if let found { return found }
    }
    return nil
  }

  private func lines(in bytes: [UInt8], of file: ServerLogFile, _ position: inout Position) -> [ServerLogLine]
  {
    var texts = position.splitter.lines(in: bytes)
    let pending = position.splitter.pendingBytes
    let isCut = pending > Self.maximumLineBytes || pending > 0 && position.offset == position.end
    if isCut { texts.append(position.splitter.finish()) }
    let found = texts.compactMap { line($0, of: file, &position) }
    if isCut { position.isWithinLine = true }
    if let until = query.untilMilliseconds, position.milliseconds ?? 0 > until + Self.slackMilliseconds {
      position.end = position.offset
    }
    return found
  }

  /// The parsed line, or nil if the query leaves the line out.
  private func line(_ bytes: [UInt8], of file: ServerLogFile, _ position: inout Position) -> ServerLogLine? {
    let continuesEntry = position.isWithinLine || bytes.first == UInt8(ascii: "\t")
    position.isWithinLine = false
    let stamp = continuesEntry ? nil : time.read(bytes)
    if let stamp { position.milliseconds = stamp.milliseconds }
    var text: ArraySlice<UInt8>? = bytes[(stamp?.end ?? 0)...]
    if var filter = position.filter, let whole = text {
      text = continuesEntry ? filter.visible(continuation: whole) : filter.visible(entry: whole)
      position.filter = filter
    }
    let milliseconds = position.milliseconds ?? file.modifiedNanoseconds / 1_000_000
    guard let text, milliseconds >= query.sinceMilliseconds ?? .min,
      milliseconds <= query.untilMilliseconds ?? .max
    else { return nil }
    return ServerLogLine(milliseconds: milliseconds, text: String(decoding: text, as: UTF8.self))
  }
}
