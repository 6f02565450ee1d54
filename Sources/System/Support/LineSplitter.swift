import Glibc

/// Cuts a stream of chunks into lines; chunks and lines do not align.
package struct LineSplitter: Sendable {
  private var rest: [UInt8] = []

  package init() {}

  /// The number of bytes after the last newline.
  package var pendingBytes: Int { rest.count }

  /// Every line that ends in this chunk, without its newline.
  package mutating func lines(in chunk: some Collection<UInt8>) -> [[UInt8]] {
    if let lines = chunk.withContiguousStorageIfAvailable({ split($0) }) { return lines }
    return Array(chunk).withUnsafeBufferPointer { split($0) }
  }

  /// The bytes after the last newline.
  package mutating func finish() -> [UInt8] {
    defer { rest = [] }
    return rest
  }

  private mutating func split(_ chunk: UnsafeBufferPointer<UInt8>) -> [[UInt8]] {
    guard let base = chunk.baseAddress else { return [] }
    var lines: [[UInt8]] = []
    var start = 0
    while let newline = memchr(base + start, 0x0a, chunk.count - start) {
      let count = UnsafeRawPointer(newline) - UnsafeRawPointer(base + start)
      let bytes = UnsafeBufferPointer(start: base + start, count: count)
      lines.append(rest.isEmpty ? Array(bytes) : finish() + bytes)
      start += count + 1
    }
    rest.append(contentsOf: UnsafeBufferPointer(start: base + start, count: chunk.count - start))
    return lines
  }
}
