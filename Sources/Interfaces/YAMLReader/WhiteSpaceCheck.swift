/// Finds characters that resemble a space where YAML needs a real one. They come from web pages and word
/// processors. The parser treats them as text, and fails on another line or not at all.
struct WhiteSpaceCheck {
  private let lines: [(number: Int, scalars: Substring.UnicodeScalarView)]

  /// - Parameter contentLines: lines inside quoted and block scalars, which are not checked.
  init(_ text: String, skipping contentLines: Set<Int>) {
    lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated()
      .filter { !contentLines.contains($0.offset + 1) }.map { ($0.offset + 1, $0.element.unicodeScalars) }
  }

  /// The first false space in an indentation, after a list's dash or after a key's colon.
  func falseSpace(upToLine last: Int = .max) -> YAMLFailure? {
    for (number, line) in lines where number <= last {
      let indentation = line.prefix { " \t-".unicodeScalars.contains($0) }
      let rest = line[indentation.endIndex...]
      let key = rest.prefix { $0.properties.isAlphabetic || "0123456789_.-/<".unicodeScalars.contains($0) }
      let value = rest[key.endIndex...]
      let found = value.first == ":" ? value.dropFirst().drop { $0 == " " } : rest
      guard let scalar = found.first, let name = Self.name(of: scalar) else { continue }
      let column = line.distance(from: line.startIndex, to: found.startIndex) + 1
      return Self.failure("this line has \(name); replace it with a plain space", number, column)
    }
    return nil
  }

  /// The tab that caused a syntax error. The parser may notice it only on a later line.
  func tab(causing error: YAMLPosition) -> YAMLFailure? {
    let before = lines.prefix { $0.number <= error.line }.filter { !$0.scalars.isEmpty }.suffix(2)
    for (number, line) in before.reversed() {
      let indentation = Array(line.prefix { " \t-".unicodeScalars.contains($0) })
      guard let index = indentation.firstIndex(of: "\t") else { continue }
      return Self.failure("YAML is indented with spaces, this line has a tab", number, index + 1)
    }
    return nil
  }

  /// A Markdown fence that was copied along with the text.
  func fence(at error: YAMLPosition) -> YAMLFailure? {
    lines.first { $0.number == error.line && $0.scalars.starts(with: "```".unicodeScalars) }
      .map { Self.failure("this line is a Markdown code fence; remove it", $0.number, 1) }
  }

  private static func name(of scalar: Unicode.Scalar) -> String? {
    let code = String(scalar.value, radix: 16, uppercase: true)
    return switch scalar.value {
    case 0xA0: "a no-break space (U+00A0)"
    case 0x2007, 0x202F: "a no-break space (U+\(code))"
    case 0x200B, 0x2060: "a zero-width space (U+\(code))"
    case 0x2000...0x200A, 0x205F, 0x3000: "a typographic space (U+\(code))"
    default: nil
    }
  }

  private static func failure(_ problem: String, _ line: Int, _ column: Int) -> YAMLFailure {
    YAMLFailure(
      kind: .syntax(problem: problem, context: nil), position: YAMLPosition(line: line, column: column),
      description: problem)
  }
}
