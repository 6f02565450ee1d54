import APIDocuments
import Cluster
import Foundation
import StackFile

/// A file with one address or key a line, as an editor, a shell or a spreadsheet has saved it.
struct PurgeFile {
  struct Line: Equatable {
    /// The line's number, from 1.
    let number: Int
    /// The line's item. It has a second reading if it ends in a comma or a semicolon, which may be an empty column.
    let readings: [String]
  }

  let name: String
  private(set) var lines: [Line] = []

  /// The cluster keeps no more for a cache that is away.
  static let maximumBytes = PurgeQueue.maximumBytes

  /// The titles that a column of addresses commonly has. None is an address.
  private static let titles: Set = [
    "url", "urls", "uri", "address", "addresses", "link", "links", "loc", "path", "page",
  ]

  /// - Parameter path: `-` for standard input.
  /// - Throws: `CommandFailure`.
  init(path: String) throws {
    let file = InputFile(path: path)
    let remedy = "name a text file with one item a line"
    try self.init(try file.contents(remedy: remedy, maximumBytes: Self.maximumBytes), name: file.name)
  }

  init(_ bytes: [UInt8], name: String) throws {
    self.name = name
    // Windows PowerShell's `>` and Excel's "Unicode text" write UTF-16 with a byte-order mark.
    let isUTF16 = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
    guard let text = isUTF16 ? String(data: Data(bytes), encoding: .utf16) : TextFile.text(of: bytes) else {
      throw CommandFailure(.error, "\(name) is not UTF-8 text; save it as UTF-8. Nothing was purged")
    }
    for (place, line) in TextFile.lines(of: text).enumerated() {
      let readings = try readings(of: String(line), number: place + 1)
      if !readings.isEmpty { lines.append(Line(number: place + 1, readings: readings)) }
    }
    guard !lines.isEmpty else { throw CommandFailure(.error, "\(name) is empty; nothing was purged") }
  }

  /// - Throws: `CommandFailure` with the first line that is not an address.
  func addresses(areLiteral: Bool) throws -> [Purge] {
    let hasTitle = lines.count > 1 && Self.titles.contains(lines[0].readings[0].lowercased())
    return try lines.dropFirst(hasTitle ? 1 : 0).flatMap { line in
      var purges: [Purge]
      do throws(BrowserAddress.Refusal) {
        purges = try BrowserAddress(line.readings[0], isLiteral: areLiteral).purges
      } catch {
        throw failure(line: line.number, error.commandMessage)
      }
      // A second reading need not be an address: `example.org:81;` is not.
      for other in line.readings.dropFirst() {
        purges += (try? BrowserAddress(other, isLiteral: true).purges) ?? []
      }
      return try checked(purges, line: line.number)
    }
  }

  /// - Throws: `CommandFailure` with the first line that is not a key.
  func keys() throws -> [Purge] {
    try lines.flatMap { line in
      let readings = line.readings.map { Purge.key(name: $0, soft: false) }
      return try checked(
        [readings[0]] + readings.dropFirst().filter { $0.diagnostic == nil }, line: line.number)
    }
  }

  private func checked(_ purges: [Purge], line: Int) throws -> [Purge] {
    if let diagnostic = purges.lazy.compactMap(\.diagnostic).first { throw failure(line: line, diagnostic) }
    return purges
  }

  private func failure(line: Int, _ message: String) -> CommandFailure {
    CommandFailure(.error, "\(name):\(line): \(message). Nothing was purged")
  }

  /// The line's readings; empty for a blank line and for a comment.
  private func readings(of line: String, number: Int) throws -> [String] {
    var whole = line.withoutBlankEdges
    guard whole.utf8.first != UInt8(ascii: "#") else { return [] }
    if whole.hasByte(UInt8(ascii: "#")), let comment = whole.firstRange(of: #/\s+#/#) {
      whole = String(whole[..<comment.lowerBound])
    }
    var item = whole[...]
    while let last = item.last, last == "," || last == ";" || last.isWhitespace { item.removeLast() }
    let isQuoted = item.count > 1 && item.hasPrefix("\"") && item.hasSuffix("\"")
    let inner = isQuoted ? item.dropFirst().dropLast() : item
    // A browser would drop a tab, and so join the columns.
    guard !inner.contains("\t"), !isQuoted || !inner.replacing("\"\"", with: "").contains("\"") else {
      throw failure(line: number, "this line has several columns; keep only one")
    }
    let text = isQuoted ? String(inner.replacing("\"\"", with: "\"")) : String(inner)
    guard !text.isEmpty else { return [] }
    return isQuoted || text == whole ? [text] : [text, whole]
  }
}
