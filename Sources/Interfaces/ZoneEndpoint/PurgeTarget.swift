import APIDocuments
package import Cluster

/// Parses the target of a PURGE request: URLs, kept byte for byte as they were sent, or tags.
package enum PurgeTarget {
  package enum Refusal: Error, Equatable {
    case notAnAddress
    case undecodable
    /// A tag or URL that no cache accepts, with the error message.
    case unfit(String)
  }

  /// - Parameters:
  ///   - target: the request line's target. The host of an absolute URL overrides the header (RFC 9112,
  ///     section 3.2.2).
  ///   - host: the `Host` header.
  ///   - names: the zone endpoint's own names. Clients such as Plone send the name that they connected to,
  ///     not the site's.
  ///   - sites: the mapping from hosts to sites.
  package static func purges(
    target: String, host: String?, names: EndpointNames, sites: PurgeSites = PurgeSites()
  ) throws(Refusal) -> [Purge] {
    // The decoder replaces invalid UTF-8 with U+FFFD, so the wrong URL would be purged.
    guard !target.holdsReplacement, host?.holdsReplacement != true else { throw .undecodable }
    var authority = host
    var path = target
    if target.utf8.first != UInt8(ascii: "/") {
      guard let absolute = absolute(target) else { throw .notAnAddress }
      (authority, path) = absolute
    }
    let host = names.site(authority)
    let hosts = authority.flatMap(sites.named) ?? sites.hosts(for: host)
    let purges = try purges(path: path, hosts: hosts, isNamed: host != nil)
    if let diagnostic = purges.lazy.compactMap(\.diagnostic).first { throw .unfit(diagnostic) }
    return purges
  }

  private static func purges(path: String, hosts: [String?], isNamed: Bool) throws(Refusal) -> [Purge] {
    if let identity = identity(path) { return [try key(identity, soft: false)] }
    guard let site = VirtualHostPath(path) else { return hosts.map { .address(host: $0, path: path) } }
    // If Varnish is behind the proxy that rewrites URLs, pages are cached under the long path; if it is in
    // front, under the public one. The proxy may send Varnish's own name as the host (nginx does by default),
    // so without a known host the long path is purged for every host.
    let others = isNamed ? hosts : [nil]
    let inner = [site.host] + others.filter { $0?.lowercased() != site.host.lowercased() }
    let alike = site.otherSpellings.flatMap { spelling in
      (isNamed ? inner : [nil]).map { Purge.address(host: $0, path: spelling) }
    }
    return inner.map { .address(host: $0, path: path) } + [.address(host: site.host, path: site.path)]
      + alike.filter { $0.diagnostic == nil }
  }

  /// The identity in `/@@purgebyid/IDENTITY` (collective.purgebyid), on whatever site's path.
  private static func identity(_ path: String) -> String? {
    let marker = "/@@purgebyid/"
    // Fast path: a substring search costs more than everything else here, and few paths contain `@`.
    guard path.hasByte(UInt8(ascii: "@")) else { return nil }
    guard let range = path.firstRange(of: marker) else { return nil }
    let rest = path[range.upperBound...].prefix { $0 != "/" && $0 != "?" }
    return rest.isEmpty ? nil : String(rest)
  }

  /// The path and query of a request's target; nil if it is not an address.
  static func path(of target: String) -> String? {
    target.utf8.first == UInt8(ascii: "/") ? target : absolute(target)?.path
  }

  /// The hosts under which the site's VCL gets a request with listed headers. If no site is known, it gets the client's
  /// host, as a Varnish in the zone endpoint's place would.
  static func forwardedHosts(target: String, host: String?, names: EndpointNames, sites: PurgeSites)
    -> [String?]
  {
    let authority = absolute(target)?.authority ?? host
    return (authority.flatMap(sites.named) ?? sites.hosts(for: names.site(authority))).map { $0 ?? authority }
  }

  static func absolute(_ target: String) -> (authority: String, path: String)? {
    let lowered = target.prefix(8).lowercased()
    guard let scheme = ["http://", "https://"].first(where: lowered.hasPrefix) else { return nil }
    let rest = target.dropFirst(scheme.count)
    let end = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
    let path = rest[end...]
    guard end > rest.startIndex else { return nil }
    return (
      rest[..<end].withoutUsualPort(of: scheme), path.first == "/" ? String(path) : "/" + path
    )
  }

  // MARK: Tags

  /// - Parameter values: all values of a header, by its name in lower case.
  /// - Returns: nothing when the request names no tags.
  package static func keys(_ values: (String) -> [String]) throws(Refusal) -> [Purge] {
    var purges: [Purge] = []
    for name in PurgeHeaders.keyNames {
      for value in values(name) {
        guard !value.unicodeScalars.contains("\u{fffd}") else { throw .undecodable }
        for tag in PurgeHeaders.keys(in: Setting(name, value)) {
          purges.append(try key(tag.name, soft: tag.isSoft))
        }
      }
    }
    guard purges.count <= State.maximumPurges else {
      throw .unfit("one request names at most \(State.maximumPurges) tags, not \(purges.count)")
    }
    return purges
  }

  private static func key(_ text: String, soft: Bool) throws(Refusal) -> Purge {
    let purge = Purge.key(name: text, soft: soft)
    if let diagnostic = purge.diagnostic { throw .unfit(diagnostic) }
    return purge
  }
}

extension String {
  /// Whether the text contains U+FFFD. Checking its first byte, which few URLs contain, is the fast path.
  var holdsReplacement: Bool {
    hasByte(0xEF) && unicodeScalars.contains("\u{fffd}")
  }
}
