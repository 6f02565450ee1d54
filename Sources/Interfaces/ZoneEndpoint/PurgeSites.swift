import Cluster

/// Maps a purge's host to sites. Plone and other clients send the purger's name instead of the site's.
public struct PurgeSites: Hashable, Sendable {
  /// The sites for purges that name no site. If empty, such a purge applies to every host. An unknown host
  /// may be a name of the purger, so a purge with it applies to that host and to all of these sites.
  public var all: [String]
  /// The sites to purge for a given host, keyed by the host in lower case.
  public var byHost: [String: [String]]

  public init(all: [String] = [], byHost: [String: [String]] = [:]) {
    self.all = all
    self.byHost = byHost
  }

  /// The sites that the configuration gives a host, with its port or for every port; nil if it does not.
  func named(_ host: String) -> [String]? {
    guard !byHost.isEmpty else { return nil }
    let name = host.lowercased()
    return byHost[name] ?? byHost[String(EndpointNames.withoutPort(name))]
  }

  func hosts(for host: String?) -> [String?] {
    guard let host else { return all.isEmpty ? [nil] : all }
    guard !all.isEmpty, !all.contains(host) else { return [host] }
    let name = host.lowercased()
    return all.contains { $0.lowercased() == name } ? [host] : [host] + all
  }
}

/// The zone endpoint's own names. A `Host` header with one of them does not identify a site.
package struct EndpointNames: Sendable {
  private let names: Set<String>
  private let portSuffix: String
  /// The address that this connection's client connected to.
  package var local: String?

  /// - Parameters:
  ///   - names: host names and addresses, in any case.
  ///   - port: the zone endpoint's port. A host with this port is never a site.
  package init(_ names: [String], port: Int) {
    self.names = Set(names.map { $0.lowercased() })
    portSuffix = ":\(port)"
  }

  /// The site's host, or nil if the header is missing or names the zone endpoint.
  func site(_ host: String?) -> String? {
    guard let host, !host.isEmpty, !host.hasSuffix(portSuffix) else { return nil }
    // Fast path: nearly all hosts have only digits, lower-case letters, `-` and `.`, and iterating over
    // characters is slow.
    let isPlain = host.allBytes { (0x2D...0x39).contains($0) || (0x61...0x7A).contains($0) }
    let name = isPlain ? host : Self.withoutPort(host).lowercased()
    return names.contains(name) || name == local ? nil : host
  }

  static func withoutPort(_ host: String) -> Substring {
    if host.first == "[" { return host.dropFirst().prefix { $0 != "]" } }
    guard let colon = host.lastIndex(of: ":"), host[host.index(after: colon)...].allSatisfy(\.isNumber) else {
      return host[...]
    }
    return host[..<colon]
  }
}
