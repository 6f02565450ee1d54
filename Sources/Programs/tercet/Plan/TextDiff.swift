/// The difference between two files, in the unified format of `diff -u`.
struct TextDiff {
  /// A line, with its line break. Lines are compared by bytes.
  private typealias Line = ArraySlice<UInt8>

  private struct Row {
    let sign: Character
    let line: Line
    /// The numbers of the lines before this row.
    let oldOffset: Int
    let newOffset: Int
  }

  private static let contextLines = 3
  /// The search takes quadratic time and memory. A longer changed part is shown as replaced entirely.
  private static let maximumComparedLines = 4_000

  private(set) var lines: [String] = []

  init(from old: [UInt8], to new: [UInt8]) {
    guard [old, new].allSatisfy({ !$0.contains(0) && String(validating: $0, as: UTF8.self) != nil }) else {
      lines = ["(binary content: \(old.count) → \(new.count) bytes)"]
      return
    }
    let rows = Self.rows(from: Self.split(old), to: Self.split(new))
    var hunks: [Range<Int>] = []
    for place in rows.indices where rows[place].sign != " " {
      var start = max(0, place - Self.contextLines)
      if let last = hunks.last, start <= last.upperBound { start = hunks.removeLast().lowerBound }
      hunks.append(start..<min(rows.count, place + Self.contextLines + 1))
    }
    lines = hunks.flatMap { Self.text(of: rows[$0]) }
  }

  private static func split(_ bytes: [UInt8]) -> [Line] {
    bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      .map { bytes[$0.startIndex..<min($0.endIndex + 1, bytes.count)] }.filter { !$0.isEmpty }
  }

  private static func rows(from old: [Line], to new: [Line]) -> [Row] {
    let (removed, inserted) = changes(from: old, to: new)
    var rows: [Row] = []
    var oldOffset = 0
    var newOffset = 0
    while oldOffset < old.count || newOffset < new.count {
      let sign: Character = removed.contains(oldOffset) ? "-" : inserted.contains(newOffset) ? "+" : " "
      let line = sign == "+" ? new[newOffset] : old[oldOffset]
      rows.append(Row(sign: sign, line: line, oldOffset: oldOffset, newOffset: newOffset))
      if sign != "+" { oldOffset += 1 }
      if sign != "-" { newOffset += 1 }
    }
    return rows
  }

  private static func changes(from old: [Line], to new: [Line]) -> (removed: Set<Int>, inserted: Set<Int>) {
    let head = zip(old, new).prefix { $0 == $1 }.count
    let tail = zip(old[head...].reversed(), new[head...].reversed()).prefix { $0 == $1 }.count
    let before = old[head...].dropLast(tail)
    let after = new[head...].dropLast(tail)
    guard before.count + after.count <= maximumComparedLines else {
      return (Set(before.indices), Set(after.indices))
    }
    var removed: Set<Int> = []
    var inserted: Set<Int> = []
    for change in after.difference(from: before) {
      switch change {
      case .remove(let offset, _, _): removed.insert(head + offset)
      case .insert(let offset, _, _): inserted.insert(head + offset)
      }
    }
    return (removed, inserted)
  }

  private static func text(of hunk: ArraySlice<Row>) -> [String] {
    let first = hunk[hunk.startIndex]
    let oldRange = "\(first.oldOffset + 1),\(hunk.count { $0.sign != "+" })"
    let newRange = "\(first.newOffset + 1),\(hunk.count { $0.sign != "-" })"
    var lines = ["@@ -\(oldRange) +\(newRange) @@"]
    for row in hunk {
      let hasBreak = row.line.last == UInt8(ascii: "\n")
      lines.append(String(row.sign) + String(decoding: row.line.dropLast(hasBreak ? 1 : 0), as: UTF8.self))
      if !hasBreak { lines.append("\\ No newline at end of file") }
    }
    return lines
  }
}
