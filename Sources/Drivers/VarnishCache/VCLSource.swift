/// The text of a VCL, read for what it hashes.
///
/// A test page cannot show that: a VCL usually hashes one cookie by its name, and a visitor without it gets the usual hash.
package struct VCLSource {
  /// The source without comments and white space, and with every string as `""`.
  private var code: [UInt8] = []

  /// The values that a purge knows, and the one that `tercet.vcl` adds for a test page.
  private static let addressParts: Set<String> = [
    "req.url", "req.http.host", "server.ip", "req.http.x-forwarded-proto", "\"\"+req.http.x-tercet-probe",
  ]
  /// The beginnings and ends of comments and strings, with their replacements. Strings have no escapes.
  private static let enclosures: [(start: String, end: String, replacement: String)] = [
    ("#", "\n", ""), ("//", "\n", ""), ("/*", "*/", ""),
    ("{\"", "\"}", "\"\""), ("\"\"\"", "\"\"\"", "\"\""), ("\"", "\"", "\"\""),
  ]

  package init(_ text: String) {
    var unread = Array(text.utf8)[...]
    while let byte = unread.first {
      if let enclosure = Self.enclosures.first(where: { unread.starts(with: $0.start.utf8) }) {
        unread = unread.dropFirst(enclosure.start.utf8.count)
        while !unread.isEmpty, !unread.starts(with: enclosure.end.utf8) { unread.removeFirst() }
        unread = unread.dropFirst(enclosure.end.utf8.count)
        code += enclosure.replacement.utf8
      } else {
        unread.removeFirst()
        if byte > UInt8(ascii: " ") { code.append(byte) }
      }
    }
  }

  /// Whether a purge that knows only a page's address and scheme finds all its copies. Any doubt gives false.
  package var hashesOnlyAddress: Bool {
    // VCL ignores the case of names.
    let statements = String(decoding: code, as: UTF8.self).lowercased().split(separator: ";")
    return statements.allSatisfy { statement in
      guard let call = statement.firstRange(of: "hash_data(") else { return true }
      return Self.addressParts.contains(String(statement[call.upperBound...].dropLast()))
    }
  }
}
