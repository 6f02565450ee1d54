import Cluster

/// The hosts that purges are for: Plone and other purgers send the name of the purger in place of the site's.
public struct PurgeSites: Hashable, Sendable {
  /// The sites that every purge without a site's host is for; none: it is purged under whatever host it is cached. A
  /// host that is unknown may be a name of the purger: a purge with it is for that host and for all of these.
  public var all: [String]
  /// The sites that a purge with a certain host is for, by the host in lower case.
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

/// The names by which clients reach the door itself. A `Host` that is one of them says nothing about the site.
package struct EndpointNames: Sendable {
  private let names: Set<String>
  private let portSuffix: String
  /// The address that this connection's client connected to.
  package var local: String?

  /// - Parameters:
  ///   - names: host names and addresses, in any case.
  ///   - port: the port the door listens on: no site is served on it, whatever name stands before it.
  package init(_ names: [String], port: Int) {
    self.names = Set(names.map { $0.lowercased() })
    portSuffix = ":\(port)"
  }

  /// The site's host, or nil when the header is missing or names the door.
  func site(_ host: String?) -> String? {
    guard let host, !host.isEmpty, !host.hasSuffix(portSuffix) else { return nil }
    // Nearly all have only digits, small letters, `-` and `.`; to take a text apart letter by letter is slow.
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
