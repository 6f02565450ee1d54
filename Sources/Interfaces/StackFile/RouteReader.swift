internal import APIDocuments
internal import Cluster
internal import Foundation
internal import MonitoringLabels
import Spelling

/// Reads the label `tercet.route`, and those below it.
struct RouteReader {
  static let name = ServiceLabel.route.rawValue
  private static let known = ServiceLabel.allCases.map(\.rawValue).filter { $0.hasPrefix(name) }

  private(set) var labels: [String: (value: String, place: Element)] = [:]

  init(of service: Element) {
    _ = service.value("deploy")?.value("labels")?.settings(check: { place, label in
      if Self.reads(label) { labels[label.name] = (label.value, place) }
    })
  }

  static func reads(_ label: Setting) -> Bool { label.name.lowercased().hasPrefix(name) }

  // MARK: One service

  func read(into service: inout Service, _ secrets: SecretDefinitions) {
    for name in labels.keys.sorted() where !Self.known.contains(name) {
      labels[name]?.place.error(
        "`\(name)` is not a known label",
        remedy: Suggestion.nearest(to: name, among: Self.known).map { "did you mean `\($0)`?" }
          ?? "write one of \(Self.known.joined(separator: ", "))")
    }
    guard let (text, place) = labels[Self.name] else {
      for name in Self.known where !ProtectionGap.labels.contains(name) {
        labels[name]?.place.warning(.withoutEffect, "the label has no effect without `\(Self.name)`")
      }
      return
    }
    let items = Self.items(text)
    guard !items.isEmpty else {
      return place.warning(.asWritten, "the label is empty, so the service has no route")
    }
    guard items.count <= HostRoute.maximumPerStack else { return place.error(Self.tooMany) }
    var endpoint = service.endpoint ?? ServiceEndpoint()
    var seen: Set<HostRoute> = []
    endpoint.routes = items.compactMap { Self.route($0, at: place) }.filter { seen.insert($0).inserted }
    if case let settings = settings(secrets), settings != RouteTLS() { endpoint.routeTLS = settings }
    if case let options = options(for: endpoint.routes ?? [], secrets), options != RouteOptions() {
      endpoint.routeOptions = options
    }
    service.endpoint = endpoint
  }

  private static let tooMany = "a stack has at most \(HostRoute.maximumPerStack) routes"

  static func items(_ text: String) -> [Substring] { text.split { $0 == "," || $0.isWhitespace } }

  private static func route(_ item: Substring, at place: Element) -> HostRoute? {
    func refuse(_ remedy: String) -> HostRoute? {
      place.error("`\(item.prefix(100))` is not a route", remedy: remedy)
      return nil
    }
    if ["http://", "https://"].contains(where: { item.lowercased().hasPrefix($0) }) {
      return refuse("leave out the scheme; a route is always HTTPS")
    }
    guard let colon = item.lastIndex(of: ":"), let port = Int(item[colon...].dropFirst()) else {
      return refuse("write HOST[/PATH]:PORT with the container's port last, such as www.example.org/api:8080")
    }
    let host = item[..<colon].prefix { $0 != "/" }
    let path = String(item[..<colon].drop { $0 != "/" })
    if host.count(where: { $0 == ":" }) == 1 {
      return refuse("name only the container's port, and separate routes by commas; visitors use port 443")
    }
    // Some editors save an umlaut as two characters, while links have one.
    let composed = path.precomposedStringWithCanonicalMapping
    let route = HostRoute(
      host: Punycode.host(String(host)), path: HostRoute.canonicalPath(composed) ?? path, port: port)
    guard let remedy = route.remedy else { return route }
    return refuse(remedy)
  }

  private func settings(_ secrets: SecretDefinitions) -> RouteTLS {
    var settings = RouteTLS()
    if let (email, place) = labels[ServiceLabel.routeEmail.rawValue], !email.isEmpty {
      CertificateReader.check(email, at: place, CertificateRules.remedy(forEmail: email))
      settings.email = email
    }
    if let (url, place) = labels[ServiceLabel.routeDirectory.rawValue] {
      // The URL is not quoted: it may hold a password.
      if !url.isEmpty, let remedy = CertificateRules.remedy(forDirectory: url) {
        place.error("the URL is invalid", remedy: remedy)
      }
      settings.directory = url
    }
    if let (key, place) = labels[ServiceLabel.routeAuthority.rawValue], !key.isEmpty {
      settings.authority = secrets.id(of: key, kind: .config)?.name
      if settings.authority == nil {
        place.error("the config is not defined", remedy: "name a key of the top-level `configs`")
      }
    }
    if let (text, place) = labels[ServiceLabel.routeCertificate.rawValue] {
      settings.pair = Self.pair(Self.items(text), at: place, secrets)
    }
    return settings
  }

  /// The value is not quoted: people put the key itself here by mistake.
  private static func pair(_ keys: [Substring], at place: Element, _ secrets: SecretDefinitions) -> [String] {
    let ids = keys.compactMap { secrets.id(of: String($0), kind: .secret) }
    guard keys.count == 2, ids.count == 2 else {
      place.error(
        "the label does not name two secrets", remedy: "write CHAIN,KEY with keys of the top-level `secrets`")
      return []
    }
    return ids.map(\.name)
  }

  // MARK: The stack

  /// Checks the routes against each other, and against the rest of the finished stack.
  static func check(_ fields: [Field], in stack: Stack) {
    var owners: [String: String] = [:]
    var sources: [String: Service] = [:]
    var routed: [(service: Service, place: Element)] = []
    for field in fields {
      let service = stack.services.first { $0.name == field.key }
      for label in [name] + ServiceLabel.routeOptions.map(\.rawValue)
      where service?.template.labels[label] != nil && service?.labels[label] == nil {
        field.keyElement.error("the label `\(label)` has no effect here", remedy: "put it in `deploy.labels`")
      }
      guard service?.routes.isEmpty != true, let place = Self(of: field.value).labels[name]?.place else {
        continue
      }
      guard let service, service.job == nil else {
        place.error("a job, a database or the purger cannot have a route", remedy: "remove the label")
        continue
      }
      routed.append((service, place))
      for route in service.routes {
        if let owner = owners.updateValue(service.name, forKey: route.location) {
          place.error(
            "`\(route.location)` is routed to `\(owner)` already", remedy: "remove one, or give it a path")
        } else if service.routeTLS != nil, let other = sources.updateValue(service, forKey: route.host),
          other.routeTLS != service.routeTLS
        {
          place.error(
            "`\(other.name)` gives `\(route.host)` another certificate",
            remedy: "keep the labels below `\(name)` on one of the two")
        }
      }
      if owners.count > HostRoute.maximumPerStack { return place.error(tooMany) }
    }
    if let place = routed.first?.place { checkListeners(in: stack, at: place) }
    for (service, place) in routed where place.reading.surroundings.isWholeStack {
      let unsigned = service.routes.map(\.host).first { host in
        let settings = sources[host]?.routeTLS ?? RouteTLS()
        return settings.pair.isEmpty && settings.certificate(for: host).directory == nil
          && stack.certificates?.contains { $0.covers(host) } != true
      }
      guard let unsigned else { continue }
      place.warning(
        .untrustedCertificate,
        "the certificate of `\(unsigned)` stays self-signed, because it has no issuer",
        remedy: "name an issuer's URL in `\(ServiceLabel.routeDirectory.rawValue)`")
    }
  }

  private static func checkListeners(in stack: Stack, at place: Element) {
    for service in stack.services {
      for port in service.template.ports where port.isNeededByRoutes {
        place.error(
          "routes need port \(port.published), which `\(service.name)` publishes",
          remedy: "remove it from `ports`; a route needs no published port")
      }
    }
  }
}
