/// An address in Zope's form `/VirtualHostBase/SCHEME/HOST:PORT/INNER/VirtualHostRoot/_vh_OUTER/REST`: the site's
/// public address is `SCHEME://HOST/OUTER/REST`, and the object is `/INNER/REST`.
struct VirtualHostPath: Equatable {
  /// Without the scheme's default port.
  let host: String
  let path: String
  /// Other spellings of the long path. Rewrite rules for Zope often include the default port, which Zope
  /// omits in the URL that it purges. Volto's rules put `++api++` before the root, and plone.restapi puts it
  /// after.
  let otherSpellings: [String]

  init?(_ path: String) {
    let marker = "/VirtualHostBase/"
    guard path.hasPrefix(marker) else { return nil }
    // Search for the root after the marker: in `/VirtualHostBase/VirtualHostRoot` the two share a slash.
    let base = path.dropFirst(marker.count)
    guard let root = base.firstRange(of: "/VirtualHostRoot") else { return nil }
    let parts = base[..<root.lowerBound].split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
    let rest = base[root.upperBound...]
    guard parts.count >= 2, !parts[0].isEmpty, !parts[1].isEmpty,
      rest.first.map({ "/?".contains($0) }) ?? true
    else { return nil }
    let usualPort = parts[0] == "https" ? ":443" : ":80"
    host = String(parts[1].hasSuffix(usualPort) ? parts[1].dropLast(usualPort.count) : parts[1])
    self.path = Self.publicPath(rest)
    let authorities = parts[1].contains(":") && parts[1] == host ? [host] : [host, host + usualPort]
    let inner = parts.count > 2 ? "/" + parts[2] : ""
    var ends = ["\(inner)/VirtualHostRoot\(rest)"]
    if rest.hasPrefix(Self.api + "/") {
      ends.append("\(inner)\(Self.api)/VirtualHostRoot\(rest.dropFirst(Self.api.count))")
    }
    otherSpellings = authorities.flatMap { authority in ends.map { "\(marker)\(parts[0])/\(authority)\($0)" }
    }
    .filter { $0 != path }
  }

  private static let api = "/++api++"

  /// Segments with `_vh_` stand for those of the public address before the site's own.
  private static func publicPath(_ rest: Substring) -> String {
    let query = rest.firstIndex(of: "?") ?? rest.endIndex
    var segments = rest[..<query].split(separator: "/", omittingEmptySubsequences: false).dropFirst()
    var outer: [Substring] = []
    while let first = segments.first, first.hasPrefix("_vh_") {
      outer.append(first.dropFirst("_vh_".count))
      segments = segments.dropFirst()
    }
    return "/" + (outer + segments).joined(separator: "/") + rest[query...]
  }
}
