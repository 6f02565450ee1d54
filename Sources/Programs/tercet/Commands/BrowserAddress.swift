import APIDocuments
import Cluster
import StackFile

/// An address as a browser shows it: with or without its scheme, and with letters in place of their escapes.
struct BrowserAddress {
  /// Nil for a path alone. As it is written, without the scheme's default port.
  private let authority: String?
  /// With the query.
  private let path: String

  /// The endings of files that sites commonly serve. None is a top-level domain.
  private static let fileEndings = Set(
    """
    asp aspx avif css csv doc docx gif gz htm html ico jpeg jpg js json jsp mjs mp3 mp4 otf pdf php png ppt pptx rss \
    svg ttf txt wasm webm webmanifest webp woff woff2 xls xlsx xml
    """.split(separator: " "))

  /// Nil if the text is neither a path nor an address of the web.
  init?(_ text: String) {
    let text = text.withoutFragment
    guard !text.hasPrefix("/") else {
      authority = nil
      path = text
      return
    }
    let scheme = ["http://", "https://"].first(where: text.lowercased().hasPrefix)
    let rest = text.dropFirst(scheme?.count ?? 0)
    let end = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
    guard let host = rest[..<end].split(separator: "@").last else { return nil }
    // Without a scheme, a single word or a file's name is more likely a path that lacks its slash.
    guard scheme != nil || Self.looksLikeHost(host) else { return nil }
    authority = host.withoutUsualPort(of: scheme ?? "https://")
    path = (rest[end...].hasPrefix("/") ? "" : "/") + rest[end...]
  }

  /// The purges of the request that a browser would send, and of the address as it is written, which other clients send.
  var purges: [Purge] {
    let written = Purge.address(host: authority?.asRequested.lowercased(), path: path.asRequested)
    let host = authority.map(Self.requested(authority:))
    var purges: [Purge] = []
    for purge in requestedPaths.map({ Purge.address(host: host, path: $0) }) + [written]
    where !purges.contains(purge) {
      purges.append(purge)
    }
    return purges
  }

  private static func looksLikeHost(_ text: Substring) -> Bool {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count <= 2, parts.dropFirst().allSatisfy({ UInt16($0) != nil }) else { return false }
    let labels = parts[0].lowercased().split(separator: ".")
    guard labels.count > 1, let ending = labels.last else { return labels == ["localhost"] }
    return !fileEndings.contains(ending)
  }

  private static func requested(authority: String) -> String {
    let port = authority.lastIndex(of: ":") ?? authority.endIndex
    return (Punycode.host(String(authority[..<port])) + authority[port...]).asRequested.lowercased()
  }

  /// By the URL Standard's path and query states. Browsers differ in whether they escape `^` and `|` in a path.
  private var requestedPaths: [String] {
    let mark = path.firstIndex(of: "?") ?? path.endIndex
    let query = Self.escaping("'", in: String(path[mark...]).asRequested)
    let resolved = Self.withoutDotSegments(path[..<mark]).asRequested
    return ["`{}^|", "`{}^", "`{}"].map { Self.escaping($0, in: resolved) + query }
  }

  private static func withoutDotSegments(_ path: Substring) -> String {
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
    text.utf8.map { byte in
      characters.utf8.contains(byte)
        ? "%" + String(byte, radix: 16, uppercase: true) : String(Unicode.Scalar(byte))
    }.joined()
  }
}
