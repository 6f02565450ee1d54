import Cluster
import Foundation

/// The beginning of pg_dump's SQL, which makes the database, its schemas and its extensions.
struct DumpPreamble: Sendable {
  /// The object of a statement or of an archive's entry.
  enum Subject: Hashable, Sendable {
    case schema(String)
    case `extension`(String)
    case extensionComment
  }

  /// pg_dump sorts all other kinds behind the extensions.
  private static let kinds: Set<Substring> = [
    "DATABASE", "DATABASE PROPERTIES", "SCHEMA", "PROCEDURAL LANGUAGE", "COLLATION", "TRANSFORM", "EXTENSION",
    "COMMENT", "SECURITY LABEL", "ACL",
  ]

  private(set) var extensions: [DatabaseExtension] = []
  /// Nil if the dump does not tell it.
  private(set) var locale: DatabaseLocale?
  private var statements: [(subject: Subject, bytes: Range<Int>)] = []
  let text: Data

  init(_ text: Data) {
    self.text = text
    var start = 0
    while var end = text[start...].firstIndex(of: 10) {
      var line = String(decoding: text[start..<end], as: UTF8.self)
      if line.hasPrefix("--") {
        if let kind = line.firstMatch(of: /; Type: ([A-Z ]+);/)?.1, !Self.kinds.contains(kind) { break }
      } else if line.hasPrefix("COPY ") {
        break
      } else {
        // A comment's text may have several lines.
        while line.hasPrefix("COMMENT "), !line.count(where: { $0 == "'" }).isMultiple(of: 2),
          let next = text[(end + 1)...].firstIndex(of: 10)
        {
          line += String(decoding: text[end..<next], as: UTF8.self)
          end = next
        }
        if let subject = read(line) { statements.append((subject, start..<end + 1)) }
      }
      start = end + 1
    }
  }

  /// The text up to the last omitted statement, with empty lines for those, and the offset at which the dump goes on.
  func omitting(_ isOmitted: (Subject) -> Bool) -> (text: Data, end: Int) {
    var kept = Data()
    var end = 0
    for (subject, bytes) in statements where isOmitted(subject) {
      kept += text[end..<bytes.lowerBound] + text[bytes].filter { $0 == 10 }
      end = bytes.upperBound
    }
    return (kept, end)
  }

  private mutating func read(_ line: String) -> Subject? {
    if line.hasPrefix("CREATE DATABASE ") {
      let options = line.matches(of: /\ ([A-Z_]+) = (?:'([^']*)'|(\w+))/).map {
        Setting(String($0.1), String($0.2 ?? $0.3 ?? ""))
      }
      locale = (options["ICU_LOCALE"] ?? options["LC_COLLATE"] ?? options["LOCALE"]).map {
        DatabaseLocale(provider: options["LOCALE_PROVIDER"] ?? "libc", name: $0)
      }
    }
    let statement =
      /(CREATE|DROP|COMMENT ON) (SCHEMA|EXTENSION) (?:IF (?:NOT )?EXISTS )?("[^"]+"|\w+)(?: WITH SCHEMA (.+);)?/
    guard line.contains("SCHEMA") || line.contains("EXTENSION"),
      let (_, verb, kind, quoted, schema) = line.prefixMatch(of: statement)?.output
    else { return nil }
    let name = String(quoted.filter { $0 != "\"" })
    if kind == "SCHEMA" { return .schema(name) }
    if verb == "CREATE" {
      extensions.append(
        DatabaseExtension(name: name, schema: schema.map { String($0.filter { $0 != "\"" }) }))
    }
    return verb == "COMMENT ON" ? .extensionComment : .extension(name)
  }
}
