package import Cluster
import Foundation

/// An address as a person types or pastes it, read as a browser reads it (WHATWG URL Standard, section 4.4). `tercet purge`
/// and `POST /v1/purge` both read their addresses here.
///
/// A purge of a URL that no cache has is harmless, and a missed one is not. So an address that has several readings is
/// purged in each of them.
package struct BrowserAddress: Sendable {
  /// A URL as a cache knows it.
  package struct Spelling: Sendable {
    /// The host, or nil for every host.
    package let host: String?
    /// The path, with the query.
    package let path: String

    package var purge: Purge { .address(host: host, path: path) }
  }

  /// Why a text is not purged as an address, with the remedy.
  package struct Refusal: Error, CustomStringConvertible {
    package enum Reason: Equatable, Sendable {
      case notAnAddress, notUnicode, severalAddresses
      /// The address is a pattern, with the ban that removes the pages that the pattern matches.
      case pattern(ban: String)
    }

    /// The address, shortened, and without a login or a control character.
    package let text: String
    package let reason: Reason

    init(_ text: String, _ reason: Reason) {
      let shown = text.contains("@") ? text.replacing(#/(^|[\/\\])[^\/\\]*@/#) { "\($0.1)…@" } : text
      self.text = String(shown.prefix(200)).escapingControls
      self.reason = reason
    }

    package var description: String {
      switch reason {
      case .notAnAddress:
        "'\(text)' is neither an address such as www.example.org/news nor a path that begins with /"
      case .notUnicode: "'\(text)' has bytes that are not UTF-8; convert it, or percent-encode those bytes"
      case .severalAddresses: "'\(text)' looks like several addresses; give each address by itself"
      case .pattern(let ban):
        "'\(text)' looks like a pattern, but a purge names one URL; to remove all pages that match, use the ban '\(ban)'"
      }
    }

    /// Whether the text is purged as it stands if its sender calls it literal.
    package var allowsLiteral: Bool { reason != .notAnAddress && reason != .notUnicode }
  }

  /// The requests of browsers first, then the address as it is written, which other clients send.
  package private(set) var spellings: [Spelling] = []

  package var purges: [Purge] { spellings.map(\.purge) }

  /// - Parameter isLiteral: the text is one URL, even if it looks like a pattern or like several addresses.
  package init(_ typed: String, isLiteral: Bool = false) throws(Refusal) {
    let text: String
    if Self.isPlain(typed) {
      text = typed
    } else {
      text = try Self.cleaned(typed.withoutPastedEdges, isLiteral: isLiteral)
    }
    let parts = AddressParts(text)
    if let authority = parts.authority, let host = BrowserHost(authority, scheme: parts.scheme),
      parts.hasUsualScheme || BrowserHost.isLikely(authority)
    {
      add(parts.path, host: host)
    }
    // `//example.org/a` is a link without its scheme, and also a path.
    if text.utf8.first == UInt8(ascii: "/") { add(text, host: nil) }
    guard !spellings.isEmpty else { throw Refusal(typed.withoutPastedEdges, .notAnAddress) }
  }

  /// Whether the text has nothing to clean up, to escape or to take for a pattern. Most URLs of a long list are plain.
  private static func isPlain(_ text: String) -> Bool {
    let plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_~/.:?=%@"
    return Int(strspn(text, plain)) == text.utf8.count && strstr(text, "/.") == nil
      && strstr(text, "/%2") == nil
  }

  /// The text without tabs, line breaks and its fragment.
  private static func cleaned(_ trimmed: String, isLiteral: Bool) throws(Refusal) -> String {
    guard !trimmed.unicodeScalars.contains("\u{fffd}") else { throw Refusal(trimmed, .notUnicode) }
    if !isLiteral, looksLikeSeveral(trimmed) { throw Refusal(trimmed, .severalAddresses) }
    let bytes = trimmed.utf8.filter { $0 != 0x09 && $0 != 0x0A && $0 != 0x0D }
    let text = String(decoding: bytes, as: UTF8.self).withoutFragment
    if !isLiteral, let ban = AddressPattern(text)?.ban { throw Refusal(trimmed, .pattern(ban: ban)) }
    return text
  }

  private mutating func add(_ path: String, host: BrowserHost?) {
    let isPlain = Self.isPlain(path)
    let paths = isPlain ? [path] : Self.readings(of: path).flatMap(Self.requestedPaths)
    let written = Spelling(host: host?.written, path: isPlain ? path : path.asRequested)
    var requested = paths.map { Spelling(host: host?.requested, path: $0) }
    if let dotted = host?.withFinalDot { requested += paths.map { Spelling(host: dotted, path: $0) } }
    for spelling in requested + [written]
    where !spellings.contains(where: { $0.purge == spelling.purge }) {
      spellings.append(spelling)
    }
  }

  /// A sitemap or a page's source escapes `&`, and macOS decomposes letters when it saves them.
  private static func readings(of path: String) -> [String] {
    var readings = [path]
    if path.hasByte(UInt8(ascii: "&")) { readings.append(path.replacingOccurrences(of: "&amp;", with: "&")) }
    if !path.allBytes({ $0 < 0x80 }) { readings += readings.map(\.precomposedStringWithCanonicalMapping) }
    return readings
  }

  /// A browser would join the lines of `"$(cat list)"`, or encode its spaces, and no page of the list would be purged.
  private static func looksLikeSeveral(_ text: String) -> Bool {
    guard !text.allBytes({ $0 > 0x20 && $0 != UInt8(ascii: ",") && $0 != UInt8(ascii: ";") }) else {
      return false
    }
    let beforeQuery = text.prefix { $0 != "?" }
    if beforeQuery.contains(#/(?i)[,;]https?:\/\//#) || text.contains(#/(?i)\s["']?https?:\/\//#) {
      return true
    }
    let first = AddressParts(text)
    // The second line of a wrapped URL may begin with a slash.
    if first.scheme != nil { return beforeQuery.contains(#/ \/\S/#) }
    let laterHosts = text.split(whereSeparator: \.isNewline).dropFirst().compactMap {
      AddressParts(String($0)).authority
    }
    if laterHosts.contains(where: BrowserHost.isLikely) { return true }
    let start = first.authority.map { $0 + "/" } ?? "/"
    return text.split(whereSeparator: \.isWhitespace).dropFirst().contains {
      $0.hasPrefix(start) && $0 != "/"
    }
  }

  /// The paths that browsers request, by the URL Standard's path and query states. Browsers differ in whether
  /// they escape `^` and `|` in a path.
  private static func requestedPaths(of path: String) -> [String] {
    let mark = path.utf8.firstIndex(of: UInt8(ascii: "?")) ?? path.endIndex
    let query = escaping("'", in: String(decoding: path.utf8[mark...], as: UTF8.self).asRequested)
    let resolved = withoutDotSegments(String(decoding: path.utf8[..<mark], as: UTF8.self).asRequested)
    return ["`{}^|", "`{}^", "`{}"].map { escaping($0, in: resolved) + query }
  }

  private static func withoutDotSegments(_ path: String) -> String {
    guard path.hasByte(UInt8(ascii: "\\")) || path.contains("/.") || path.contains("/%2") else { return path }
    let parts = path.split(omittingEmptySubsequences: false) { $0 == "/" || $0 == "\\" }.dropFirst()
    var segments: [Substring] = []
    for (place, part) in zip(parts.indices, parts) {
      let dots = part.lowercased().replacing("%2e", with: ".")
      guard dots == "." || dots == ".." else {
        segments.append(part)
        continue
      }
      if dots == ".." { _ = segments.popLast() }
      if place == parts.indices.last { segments.append("") }
    }
    return "/" + segments.joined(separator: "/")
  }

  private static func escaping(_ characters: String, in text: String) -> String {
    let escaped = Array(characters.utf8)
    guard text.utf8.contains(where: escaped.contains) else { return text }
    return text.utf8.map { byte in
      escaped.contains(byte) ? "%" + String(byte, radix: 16, uppercase: true) : String(Unicode.Scalar(byte))
    }.joined()
  }
}

/// An address, cut into its parts without any check.
struct AddressParts {
  /// The scheme, `http` or `https`; nil if the address names no scheme.
  let scheme: String?
  /// Whether the scheme is followed by exactly two slashes. `http:///news` is more likely the result of an empty variable.
  let hasUsualScheme: Bool
  /// The host and port, without a login; nil for a path alone.
  let authority: String?
  /// The path, with the query. It begins with a slash after an authority.
  let path: String

  init(_ text: String) {
    func isSlash(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "/") || byte == UInt8(ascii: "\\") }
    let start = String(decoding: text.utf8.prefix(6), as: UTF8.self).lowercased()
    scheme = ["http", "https"].first { start.hasPrefix($0 + ":") }
    let afterScheme = text.utf8.dropFirst(scheme.map { $0.count + 1 } ?? 0)
    let rest = afterScheme.drop(while: isSlash)
    let slashes = afterScheme.count - rest.count
    hasUsualScheme = scheme != nil && slashes == 2
    guard scheme != nil || slashes == 0 || slashes == 2 else {
      authority = nil
      path = text
      return
    }
    let end = rest.firstIndex { isSlash($0) || $0 == UInt8(ascii: "?") } ?? rest.endIndex
    let host = rest[..<end].split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false).last
    authority = host.map { String(decoding: $0, as: UTF8.self) }
    let hasSlash = rest[end...].first.map(isSlash) ?? false
    path = "/" + String(decoding: rest[end...].dropFirst(hasSlash ? 1 : 0), as: UTF8.self)
  }
}
