/// Compares the routes' passwords and allowed networks in two states. It sees only results, so it covers every command.
///
/// A host that is removed altogether counts as no change: it is offline, and its return needs a privileged deployer.
package struct ProtectionChange {
  private let before: State
  private let after: State
  private let old: RouteTable
  private let new: RouteTable

  package init(from before: State, to after: State) {
    self.before = before
    self.after = after
    old = RouteTable(before.services)
    new = RouteTable(after.services)
  }

  /// The hosts and paths that are still served, and have lost a password or a list of networks.
  package var openedLocations: [String] {
    let routed = changedLocations.filter {
      let protection = new.declaredProtection(at: $0)
      return new.declaredTarget(of: $0) != nil
        && protection.inheritingProtection(from: old.declaredProtection(at: $0)) != protection
    }
    // A version that publishes port 80 or 443 itself takes the visitors of all former routes.
    let published = old.locations.filter { location in
      let service = old.declaredTarget(of: location).flatMap { after.services[$0.service]?.specification }
      return old.declaredProtection(at: location).isProtected
        && service?.template.ports.contains(where: \.isNeededByRoutes) == true
    }
    return routed + published
  }

  /// Names a part of the change that a plain deployer may not make; nil if there is none.
  var privilegedAction: String? {
    if let location = changedLocations.first {
      return "changing the password or the allowed networks of \(location)"
    }
    let protectedStacks = before.protectedStacks
    for (name, service) in after.services {
      for id in service.routeOptionSecrets
      where id.kind == .secret && before.secrets[id]?.current != after.secrets[id]?.current {
        return "changing \(id), which is a route's password,"
      }
      if protectedStacks.contains(name.stack), let action = bypass(by: service.specification, named: name) {
        return "service \(name.service): \(action)"
      }
    }
    return nil
  }

  private var changedLocations: [String] {
    let hosts = Set(new.locations.map { $0.prefix { $0 != "/" } })
    return Set(old.locations + new.locations).sorted().filter { location in
      hosts.contains(location.prefix { $0 != "/" })
        && old.declaredProtection(at: location) != new.declaredProtection(at: location)
    }
  }

  static func action(publishing port: Port) -> String {
    "publishing port \(port.published) beside a route with a password or allowed networks"
  }

  /// A new way for visitors into a stack with a protected route. Any service of the stack could forward a port's requests.
  private func bypass(by service: Service, named name: ServiceName) -> String? {
    let former = before.services[name]?.specification
    if let port = service.template.ports.first(where: { former?.template.ports.contains($0) != true }) {
      return Self.action(publishing: port)
    }
    let known = Set((former?.routes ?? []).map { old.declaredProtection(at: $0.location) })
    guard !known.isEmpty, known.allSatisfy(\.isProtected) else { return nil }
    return service.routes.first { !known.contains(new.declaredProtection(at: $0.location)) }.map {
      "routing \($0.location) to it without its password or allowed networks"
    }
  }
}

extension State {
  /// The stacks that have a route with a password or allowed networks.
  var protectedStacks: Set<String> {
    Set(services.filter { $0.1.specification.routeOptions?.isProtected ?? false }.map(\.0.stack))
  }
}
