/// A route's `RouteOptions` as a load balancer needs them: with the contents of their secrets.
public struct RouteRules: Hashable, Sendable {
  /// The host to which all requests are redirected.
  public var redirect: String?
  /// Each is `USER:PASSWORD`. Nil asks for no password, and an empty list admits nobody.
  public var logins: [SecretContent]?
  /// Nil admits every address.
  public var networks: [IPPrefix]?
  public var compresses = false
  /// HTML.
  public var unavailablePage: String?

  public init() {}

  /// A missing or unusable secret locks its routes, and affects no other route.
  init(_ options: RouteOptions, secrets: SecretMap) {
    redirect = options.canonicalHost
    compresses = options.compresses
    logins = options.passwordSecret.map { secrets.content(of: $0).map { RouteLogins($0).credentials } ?? [] }
    networks = options.allowedNetworks?.compactMap { IPPrefix($0) }
    if let id = options.pageConfig, let page = secrets.content(of: id),
      RouteOptions.error(in: page, of: id) == nil
    {
      unavailablePage = page.text
    }
  }

  public var isProtected: Bool { logins != nil || networks != nil }

  var digest: UInt64 {
    let parts: [String?] = [
      redirect, logins?.compactMap(\.text).joined(separator: "\n"),
      networks?.map(\.description).joined(separator: " "), "\(compresses)", unavailablePage,
    ]
    return fnv1a(parts.map { $0 ?? "-" }.joined(separator: "\0").utf8)
  }
}

/// Routes with equal rules. Hundreds of hosts may share a page or a list.
public struct RuledRoutes: Hashable, Sendable {
  public var routes: [HostRoute]
  public var rules: RouteRules

  public init(_ routes: [HostRoute], _ rules: RouteRules) {
    self.routes = routes
    self.rules = rules
  }
}

extension RouteTable {
  /// The rules in force for those of the routes that have any.
  public func rules(of routes: [HostRoute], secrets: SecretMap) -> [RuledRoutes] {
    var result: [RuledRoutes] = []
    // Looked up only, never iterated.
    var places: [RouteOptions: Int] = [:]
    for route in routes {
      let options = options(at: route.location)
      if let place = places[options] {
        result[place].routes.append(route)
      } else if options != RouteOptions() {
        places[options] = result.count
        result.append(RuledRoutes([route], RouteRules(options, secrets: secrets)))
      }
    }
    return result
  }
}

extension ServiceState {
  /// The passwords and pages of its declared and its kept routes.
  var routeOptionSecrets: [SecretID] {
    (specification.routeOptions?.usedSecrets ?? []) + keptRoutes.flatMap(\.options.usedSecrets)
  }
}

extension SecretMap {
  /// Why the current version cannot be a route's password or page; nil if it can.
  func routeOptionError(of id: SecretID) -> String? {
    guard let version = self[id]?.current, let content = content(of: id) else {
      return id.error ?? SecretRefusal.missing(id).reason
    }
    if version.hasSuffix(SecretDefinition.templateSuffix) {
      return "\(id) cannot be a template, because a route uses it"
    }
    return version == SecretDefinition.plannedVersion ? nil : RouteOptions.error(in: content, of: id)
  }
}
