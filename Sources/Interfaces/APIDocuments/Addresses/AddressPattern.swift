import Cluster
import Foundation

/// An address that was probably meant to match many URLs: a glob such as `/news/*`, or a regular expression such as
/// `^/news/.+`. It is not turned into a ban by itself, because some real URLs look the same, and because a ban costs a cache
/// behind a purger all its pages.
package struct AddressPattern {
  /// The host with its wildcards; nil for every host.
  private let host: String?
  /// The pattern's path. It lacks its first slash if it can match anywhere, as `*.css` does.
  private let path: String
  private let isRegularExpression: Bool

  private static let marks = Array("*^$+\\[({".utf8)

  /// Returns nil if the text looks like one URL. Brackets, parentheses and `+` alone are common in URLs,
  /// above all in a query.
  package init?(_ text: String) {
    guard !text.allBytes({ !Self.marks.contains($0) }) else { return nil }
    let beforeQuery = text.prefix { $0 != "?" }
    isRegularExpression =
      text.contains(".*")
      || beforeQuery.contains(
        #/^\^|\/\^|\$$|\.\+($|[\/\\$)])|\\\.\w|\\[dw][+*{]|\[\^|\[(0-9|a-z|A-Z)|\([^()]*\|[^()]*\)/#)
    let isGlob = text.contains("*") || beforeQuery.contains(#/\{[^{}":]*(,|\.\.)[^{}":]*\}|\[\d+-\d+\]/#)
    guard isRegularExpression || isGlob else { return nil }
    // The parts of an address end at a backslash, which here escapes a dot.
    let plain = String(text.trimmingPrefix("^"))
    let start = plain.prefixMatch(of: #/(?i)(?:https?\??:)?\/\/(?:[^\/]*@)?([^\/]*)|([^\/]*)/#)
    let name = String(start?.1 ?? start?.2 ?? "").replacing("\\", with: "").replacing(".*", with: "*")
      .replacing("$", with: "")
    let rest = String(plain.dropFirst(start?.0.count ?? 0))
    // `*.example.org` names hosts, and `*.zip` names files.
    let literal = name.trimmingPrefix("*").trimmingPrefix(".").replacing("*", with: "x")
    if start?.1 != nil || name == "*" || BrowserHost.isLikely(String(literal)) {
      host = name == "*" ? nil : name
      // `example.org*` and `*.example.org` mean whole sites.
      path = rest.isEmpty ? "/*" : rest
    } else {
      host = nil
      path = plain
    }
  }

  /// A valid ban of at least the pages that match. It is wider if the exact one would take Varnish too long.
  package var ban: String {
    let candidates = [[expression], pieces, Array(pieces.prefix(1))].filter { !$0.isEmpty }.map {
      expressions in
      (hostCondition + expressions.map { "obj.http.x-url ~ \($0)" }).joined(separator: " && ")
    }
    let whole = (hostCondition + ["obj.http.x-url ~ ^/"]).joined(separator: " && ")
    return (candidates + [whole]).first { Purge.ban(expression: $0).diagnostic == nil }
      ?? "obj.http.x-url ~ ^/"
  }

  private var hostCondition: [String] {
    guard let host else { return [] }
    guard host.contains("*") else {
      return BrowserHost(host, scheme: nil).map { ["obj.http.x-host == \(Self.quotable($0.requested))"] }
        ?? []
    }
    let literals = host.lowercased().split(separator: "*").map(Self.escaped)
    guard let longest = literals.max(by: { $0.count < $1.count }) else { return [] }
    return ["obj.http.x-host ~ \(longest)"]
  }

  private var anchor: String { path.hasPrefix("/") ? "^" : "" }

  /// The path as one regular expression.
  private var expression: String {
    if isRegularExpression, path != "/*" {
      let source = Self.quotable(path.replacing("/^", with: "/").asRequested)
      let open = source.hasSuffix(".*") && !source.hasSuffix("\\.*") ? String(source.dropLast(2)) : source
      return anchor + open
    }
    var result = ""
    var rest = path.drop { $0 == "*" }
    while let wildcard = rest.firstMatch(of: #/\*+|\{([^{}]*,[^{}]*)\}|\{[^{}]*\.\.[^{}]*\}|\[\d+-\d+\]/#) {
      result += Self.escaped(rest[..<wildcard.range.lowerBound])
      rest = rest[wildcard.range.upperBound...]
      if let choices = wildcard.1?.split(separator: ",", omittingEmptySubsequences: false) {
        result +=
          "("
          + choices.map { $0.split(separator: "*").map(Self.escaped).joined(separator: ".*") }.joined(
            separator: "|") + ")"
      } else if rest.isEmpty, wildcard.0.hasPrefix("*") {
        return anchor + result
      } else {
        result += wildcard.0.hasPrefix("*") ? ".*" : "[^/]+"
      }
    }
    return anchor + result + Self.escaped(rest) + (path.contains("?") ? "($|&)" : "($|\\?)")
  }

  /// Expressions for texts that every match contains: the path's plain start, and for a glob the texts between its stars.
  private var pieces: [String] {
    let plainStart = path.prefix { !"*.^$+?\\[({|".contains($0) }
    // A quantifier may make the last character optional.
    let isQuantified =
      isRegularExpression && path[plainStart.endIndex...].prefix(1).contains(where: "*?{".contains)
    let start = isQuantified ? plainStart.dropLast() : plainStart
    let first = start.isEmpty ? [] : [anchor + Self.escaped(start)]
    guard !isRegularExpression, !path.contains(where: "{[".contains) else { return first }
    return first
      + path.split(separator: "*", omittingEmptySubsequences: false).dropFirst().filter { !$0.isEmpty }.map(
        Self.escaped)
  }

  private static func escaped(_ literal: Substring) -> String {
    quotable(
      String(literal).asRequested.map { ".^$+?*\\[](){}|".contains($0) ? "\\\($0)" : "\($0)" }.joined())
  }

  /// The ban is shown between single quotes, ready for a shell.
  private static func quotable(_ expression: String) -> String { expression.replacing("'", with: ".") }
}
