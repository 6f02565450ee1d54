internal import APIDocuments
internal import Cluster

extension RouteReader {
  /// An empty password or list is an error, because an unset variable would otherwise open the site.
  func options(for routes: [HostRoute], _ secrets: SecretDefinitions) -> RouteOptions {
    var options = RouteOptions()
    if let (text, place) = label(.routeCanonical), !text.isEmpty {
      options.canonicalHost = Self.canonicalHost(text, among: routes, at: place)
    }
    if let (key, place) = label(.routePassword) {
      options.password = secrets.id(of: key, kind: .secret)?.name
      // The value is not quoted: it may be the password itself.
      if options.password == nil {
        place.error(
          "the label does not name a secret",
          remedy: "name a key of the top-level `secrets`, whose content has lines USER:PASSWORD")
      }
    }
    if let (text, place) = label(.routeAllow) { options.allowedNetworks = Self.networks(text, at: place) }
    if let (text, place) = label(.routeCompress) { options.compresses = place.bool(text) == true }
    if let (key, place) = label(.routeUnavailablePage), !key.isEmpty {
      options.unavailablePage = secrets.id(of: key, kind: .config)?.name
      if options.unavailablePage == nil {
        place.error("the config is not defined", remedy: "name a key of the top-level `configs`")
      }
    }
    return options
  }

  private func label(_ label: ServiceLabel) -> (value: String, place: Element)? {
    labels[label.rawValue].map {
      ($0.value.split(whereSeparator: \.isWhitespace).joined(separator: " "), $0.place)
    }
  }

  /// The service must have each redirected path on that host too. So no redirect ends in a 404 or in a loop.
  private static func canonicalHost(_ text: String, among routes: [HostRoute], at place: Element) -> String {
    let host = Punycode.host(text)
    let paths = Set(routes.filter { $0.host == host }.map(\.path))
    if paths.isEmpty {
      place.error(
        "`\(text.prefix(100))` is not a host of this service",
        remedy: "name one host of its `\(name)`, without a scheme, a path or a port")
    } else if let route = routes.first(where: { !paths.contains($0.path) }) {
      place.error(
        "`\(route.location)` would redirect to `\(host + route.path)`, which is not a route of this service",
        remedy: "add that route to `\(name)`")
    } else if routes.allSatisfy({ $0.host == host }) {
      place.warning(
        .withoutEffect, "the service has no other host to redirect",
        remedy: "add the other hosts to `\(name)`")
    }
    return host
  }

  private static func networks(_ text: String, at place: Element) -> [String] {
    let remedy = "write addresses or networks with commas, such as 192.0.2.7, 198.51.100.0/24, 2001:db8::/32"
    let items = items(text)
    guard (1...RouteOptions.maximumNetworks).contains(items.count) else {
      place.error("the label needs 1 to \(RouteOptions.maximumNetworks) networks", remedy: remedy)
      return []
    }
    var networks: Set<String> = []
    for item in items {
      guard let prefix = IPPrefix(String(item)) else {
        place.error("`\(item.prefix(100))` is not an address or a network", remedy: remedy)
        continue
      }
      if prefix != prefix.network {
        place.error(
          "`\(item)` is an address inside a network",
          remedy: "write \(prefix.network) for the network, or \(prefix.host) for the address")
      }
      networks.insert(prefix.description)
    }
    return networks.sorted()
  }
}
