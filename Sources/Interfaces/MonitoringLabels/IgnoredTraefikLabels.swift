package import Cluster
import Foundation

/// Judges the Traefik labels of a routed service, none of which a route reads. Values may hold passwords, so it quotes only
/// the names of middlewares.
package struct IgnoredTraefikLabels {
  /// A label whose effect the route lacks, without harm.
  package struct Remark {
    package let label: String
    package let message: String
    package let remedy: String
  }

  /// The labels that keep visitors out or change their requests. A label that is not known to be harmless is among them.
  package private(set) var gaps: [ProtectionGap] = []
  package private(set) var remarks: [Remark] = []

  private let service: Service
  private let services: [Service]
  private let protection: RouteProtection

  /// The beginnings of the labels whose work a route does itself, without the names of routers and services.
  private static let replaced = [
    "enable", "constraint-label", "tags", "docker.", "swarm.", "port", "http.routers.entrypoints",
    "http.routers.service", "http.routers.tls.certresolver", "http.routers.tls.domains",
    "http.services.loadbalancer.server.port", "http.middlewares.redirectscheme",
  ]

  /// The labels that a route replaces only with this value.
  private static let defaults = [
    "http.routers.tls": "true", "http.services.loadbalancer.passhostheader": "true",
    "http.services.loadbalancer.server.scheme": "http",
  ]

  /// The labels that take over, by a part of the label's name.
  private static let successors: KeyValuePairs<String, ServiceLabel> = [
    "basicauth": .routePassword, "digestauth": .routePassword, "auth.basic": .routePassword,
    "auth.digest": .routePassword, "allowlist": .routeAllow, "whitelist": .routeAllow,
    "redirectregex": .routeCanonical, "compress": .routeCompress, "errors": .routeUnavailablePage,
  ]

  /// The middlewares that neither keep a visitor out nor change a request.
  private static let harmlessMiddlewares = [
    "redirectscheme", "redirectregex", "compress", "errors", "retry", "circuitbreaker", "contenttype",
  ]

  /// The beginnings of the other labels that restrict or change requests, most of them Traefik 1's.
  private static let restrictions = [
    "http.routers.tls.options", "frontend.auth.", "frontend.ratelimit.", "frontend.headers.",
  ]

  private static let keepTraefik =
    "remove the label, or route to a Traefik in front of the service; see routes.md in the manual"

  /// - Parameter services: as for `ProtectionGap.all`.
  package init(of service: Service, among services: [Service]) {
    self.service = service
    self.services = services
    protection = RouteProtection(of: service, among: services)
    // The requests of a route to Traefik do pass the middlewares.
    guard !service.routes.isEmpty, !service.runsTraefik else { return }
    for label in service.labels + service.template.labels {
      if let option = Option(label) { judge(label, option) }
    }
  }

  /// A label's name in lower case, taken apart.
  private struct Option {
    /// The option's path, without `traefik.`, and without the name of its router, service or middleware.
    let path: String
    /// The name and the type of the middleware that the label defines.
    var middleware: (name: String, type: String)?

    init?(_ label: Setting) {
      var parts = label.name.lowercased().split(separator: ".").map(String.init)
      guard parts.count > 1, parts.removeFirst() == "traefik" else { return nil }
      if parts.count > 3, parts[0] == "http" {
        let name = parts.remove(at: 2)
        if parts[1] == "middlewares" { middleware = (name, parts[2]) }
      }
      path = parts.joined(separator: ".")
    }

    var successor: ServiceLabel? {
      let subject = middleware?.type ?? path
      return path.hasPrefix("tcp.") || path.hasPrefix("udp.")
        ? nil : IgnoredTraefikLabels.successors.first { subject.contains($0.key) }?.value
    }
  }

  private mutating func judge(_ label: Setting, _ option: Option) {
    guard !Self.replaced.contains(where: option.path.hasPrefix),
      Self.defaults[option.path] != label.value.lowercased()
    else { return }
    if option.path == "http.routers.rule" { return judge(rule: label) }
    if option.path == "http.routers.middlewares" { return judge(middlewares: label) }
    let remedy = option.successor.map { "the route's own label is `\($0.rawValue)`" } ?? Self.keepTraefik
    if let consequence = harm(of: option) { return addGap(label, consequence, remedy: remedy) }
    let isSet = option.successor.map { service.labels[$0.rawValue] != nil } ?? false
    addRemark(label, remedy: isSet ? "remove it once Traefik is gone" : remedy)
  }

  /// The harm of ignoring the option, as a clause that follows "so"; nil if there is none.
  private func harm(of option: Option) -> String? {
    switch option.successor {
    case .routePassword: return protection.hasPassword ? nil : "it does not ask for that password"
    case .routeAllow: return protection.hasAllowedNetworks ? nil : "it admits other networks too"
    default: break
    }
    if let type = option.middleware?.type {
      return Self.harmlessMiddlewares.contains(type) ? nil : "its requests do not pass that middleware"
    }
    if Self.restrictions.contains(where: option.path.hasPrefix) { return "that restriction does not apply" }
    return option.path.contains(".stick") && !service.isSingle
      ? "a visitor's requests reach different tasks" : nil
  }

  /// A middleware that is defined out of sight may be a login. A route with a protection of its own counts as its
  /// replacement.
  private mutating func judge(middlewares label: Setting) {
    let names = label.value.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
    let harmful = names.filter { name in
      // The service's own definitions are judged at their labels.
      guard !name.isEmpty, definitions(of: name, in: [service]).isEmpty else { return false }
      let options = definitions(of: name, in: services)
      return options.isEmpty ? !protection.isPresent : options.contains { harm(of: $0) != nil }
    }
    let consequence = "its requests do not pass "
    guard harmful.isEmpty else {
      return addGap(
        label, consequence + harmful.joined(separator: ", ").prefix(200),
        remedy: "replace a login with `\(ServiceLabel.routePassword.rawValue)` and a list of networks with "
          + "`\(ServiceLabel.routeAllow.rawValue)`; otherwise \(Self.keepTraefik)")
    }
    addRemark(label, consequence + label.value.prefix(200), remedy: Self.keepTraefik)
  }

  private func definitions(of reference: String, in services: [Service]) -> [Option] {
    let parts = reference.lowercased().split(separator: "@").map(String.init)
    guard parts.count == 1 || ["docker", "swarm"].contains(parts.last) else { return [] }
    return services.flatMap { $0.labels + $0.template.labels }.compactMap(Option.init)
      .filter { $0.middleware?.name == parts[0] }
  }

  /// A route's label names its hosts and paths itself, but has nothing like a negation, `ClientIP` or `Header`.
  private mutating func judge(rule label: Setting) {
    let pieces = label.value.split(omittingEmptySubsequences: false) { $0 == "`" || $0 == "\"" }
    let unquoted = stride(from: 0, to: pieces.count, by: 2).map { pieces[$0] }.joined().lowercased()
    let matchers = unquoted.split { !$0.isLetter && $0 != "!" }.filter { $0 != "host" && $0 != "pathprefix" }
    let conditions = matchers.filter { matcher in
      matcher == "clientip"
        ? !protection.hasAllowedNetworks : !matcher.hasPrefix("host") && !matcher.hasPrefix("path")
    }
    if !conditions.isEmpty {
      let allow = "the route's own label for `ClientIP` is `\(ServiceLabel.routeAllow.rawValue)`"
      return addGap(
        label, "it also admits the requests that the rule excludes",
        remedy: conditions.allSatisfy { $0 == "clientip" } ? allow : Self.keepTraefik)
    }
    let paths = pieces.filter { $0.hasPrefix("/") }.map { HostRoute.canonicalPath(String($0)) }
    let hasPaths = paths.allSatisfy { path in service.routes.contains { $0.path == path } }
    if !matchers.isEmpty || !hasPaths { addRemark(label, remedy: Self.keepTraefik) }
  }

  private mutating func addGap(_ label: Setting, _ consequence: String, remedy: String) {
    let message = "the route ignores `\(label.name)`, so \(consequence)"
    gaps.append(ProtectionGap(cause: .label(label.name), message: message, remedy: remedy))
  }

  private mutating func addRemark(_ label: Setting, _ consequence: String? = nil, remedy: String) {
    let message = "the route ignores `\(label.name)`" + (consequence.map { ", so \($0)" } ?? "")
    remarks.append(Remark(label: label.name, message: message, remedy: remedy))
  }
}

extension Service {
  fileprivate var runsTraefik: Bool {
    let words = (template.entrypoint ?? []) + (template.command ?? [])
    return hasTraefikImage || words.contains { $0.lowercased().hasPrefix("--providers.") }
  }
}
