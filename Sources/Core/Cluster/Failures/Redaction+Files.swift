extension Redaction {
  private static let runBytes = MemoryLayout<UInt64>.size

  /// Masks what a short text has in common with secret files: every run of eight bytes or more, so also a part of a
  /// line, and whole lines of three bytes or more.
  package static func mask(_ text: String, contents: [[UInt8]]) -> String {
    let bytes = Array(text.utf8)
    var isSecret = [Bool](repeating: false, count: bytes.count)
    func mark(_ range: Range<Int>) { for index in range { isSecret[index] = true } }
    var ends: [UInt64: [Int]] = [:]
    forEachRun(in: bytes) { run, end in ends[run, default: []].append(end) }
    for content in contents {
      forEachRun(in: content) { run, _ in
        for end in ends.removeValue(forKey: run) ?? [] { mark(end - runBytes..<end) }
      }
      let lines = content.split { $0 == 10 || $0 == 13 }.map { line in
        Array(line.drop { $0 <= 32 }.reversed().drop { $0 <= 32 }.reversed())
      }
      for line in Set(lines) where (3..<runBytes).contains(line.count) {
        for range in bytes.ranges(of: line) { mark(range) }
      }
    }
    var result: [UInt8] = []
    for index in bytes.indices {
      if !isSecret[index] {
        result.append(bytes[index])
      } else if index == 0 || !isSecret[index - 1] {
        result += "***".utf8
      }
    }
    return String(decoding: result, as: UTF8.self)
  }

  private static func forEachRun(in bytes: [UInt8], _ body: (_ run: UInt64, _ end: Int) -> Void) {
    var run: UInt64 = 0
    for index in bytes.indices {
      run = run << 8 | UInt64(bytes[index])
      if index + 1 >= runBytes { body(run, index + 1) }
    }
  }
}
