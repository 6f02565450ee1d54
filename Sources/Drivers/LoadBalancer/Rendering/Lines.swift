/// Collects the lines of a section of HAProxy's configuration.
@resultBuilder
enum Lines {
  static func buildExpression(_ line: String) -> [String] { [line] }
  static func buildExpression(_ lines: [String]) -> [String] { lines }
  static func buildBlock(_ parts: [String]...) -> [String] { parts.flatMap { $0 } }
  static func buildArray(_ parts: [[String]]) -> [String] { parts.flatMap { $0 } }
  static func buildOptional(_ lines: [String]?) -> [String] { lines ?? [] }
  static func buildEither(first lines: [String]) -> [String] { lines }
  static func buildEither(second lines: [String]) -> [String] { lines }
}

func section(_ title: String, @Lines _ body: () -> [String]) -> String {
  ([title] + body()).joined(separator: "\n  ")
}

/// An ACL with any number of patterns. A line has at most 64 words.
func acl(_ head: String, _ patterns: [String]) -> [String] {
  stride(from: 0, to: patterns.count, by: 50).map {
    "acl \(head) -- \(patterns[$0...].prefix(50).joined(separator: " "))"
  }
}
