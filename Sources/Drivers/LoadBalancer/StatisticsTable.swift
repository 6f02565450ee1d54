import Glibc

/// The answer to `show stat`: comma-separated values under a line of about 200 names.
package enum StatisticsTable {
  /// The name of the first column, which also marks the line of names.
  package static let proxyColumn = "# pxname"

  /// For each line below the names, its values in the order of `names`. A missing value is empty.
  package static func values(of names: [String], in answer: String) -> [[String]] {
    var answer = answer
    return answer.withUTF8 { bytes in
      let lines = parts(of: bytes, separatedBy: "\n").filter { !$0.isEmpty }
        .drop { !$0.starts(with: proxyColumn.utf8) }
      guard let first = lines.first else { return [] }
      let head = parts(of: first, separatedBy: ",").map { String(decoding: $0, as: UTF8.self) }
      let columns = names.map(head.firstIndex)
      let needed = (columns.compactMap(\.self).max() ?? 0) + 1
      return lines.dropFirst().map { line in
        let fields = parts(of: line, separatedBy: ",", atMost: needed)
        return columns.map { column in
          guard let column, column < fields.count else { return "" }
          return String(decoding: fields[column], as: UTF8.self)
        }
      }
    }
  }

  /// The first parts, including empty ones. Each stack adds a dozen lines, which are read every two seconds, and `split` takes
  /// a step for each byte.
  private static func parts(
    of bytes: UnsafeBufferPointer<UInt8>, separatedBy separator: Unicode.Scalar, atMost limit: Int = .max
  ) -> [UnsafeBufferPointer<UInt8>] {
    guard var start = bytes.baseAddress else { return [] }
    let end = start + bytes.count
    let byte = Int32(separator.value)
    var parts: [UnsafeBufferPointer<UInt8>] = []
    while parts.count < limit {
      let found = memchr(start, byte, end - start)
      let length = found.map { UnsafeRawPointer($0) - UnsafeRawPointer(start) } ?? end - start
      parts.append(UnsafeBufferPointer(start: start, count: length))
      guard found != nil else { break }
      start += length + 1
    }
    return parts
  }
}
