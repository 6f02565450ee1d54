/// The answer to `show stat`: comma-separated values under a line of about 200 names.
package enum StatisticsTable {
  /// The name of the first column, which also marks the line of names.
  package static let proxyColumn = "# pxname"

  /// For each line below the names, its values in the order of `names`. A missing value is empty.
  package static func values(of names: [String], in answer: String) -> [[String]] {
    var answer = answer
    return answer.withUTF8 { bytes in
      let comma = UInt8(ascii: ",")
      let lines = bytes.split(separator: UInt8(ascii: "\n")).drop { !$0.starts(with: proxyColumn.utf8) }
      guard let head = lines.first?.split(separator: comma, omittingEmptySubsequences: false) else {
        return []
      }
      let columns = names.map { name in
        let name = Array(name.utf8)
        return head.firstIndex { $0.elementsEqual(name) }
      }
      let needed = (columns.compactMap(\.self).max() ?? 0) + 1
      return lines.dropFirst().map { line in
        let fields = line.split(separator: comma, maxSplits: needed, omittingEmptySubsequences: false)
        return columns.map { column in
          guard let column, column < fields.count else { return "" }
          return String(decoding: UnsafeBufferPointer(rebasing: fields[column]), as: UTF8.self)
        }
      }
    }
  }
}
