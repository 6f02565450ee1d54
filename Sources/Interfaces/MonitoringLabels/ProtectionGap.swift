package import Cluster

/// A protection that a service asks for, and that has no effect. A stack file with a gap is refused, and the status names
/// the gaps of the services that run.
package struct ProtectionGap: Hashable, Sendable {
  package enum Cause: Hashable, Sendable {
    case port(Port)
    /// A label, by the label's name.
    case label(String)
  }

  package let cause: Cause
  /// The message never quotes a label's value, which may hold a password.
  package let message: String
  package let remedy: String

  /// The labels that protect a route.
  package static let labels = [ServiceLabel.routePassword.rawValue, ServiceLabel.routeAllow.rawValue]

  /// - Parameter services: those whose routes or Traefik middlewares the service may rely on, itself included.
  package static func all(of service: Service, among services: [Service]) -> [ProtectionGap] {
    guard !service.routes.isEmpty else { return ofMissingRoute(service) }
    let protection = RouteProtection(of: service, among: services)
    let ports = protection.isPresent ? ofPorts(of: service, routedPorts: service.routes.map(\.port)) : []
    return ports + IgnoredTraefikLabels(of: service, among: services).gaps
  }

  /// The published ports through which visitors get past a route. Any port may serve the routed pages, unless the file
  /// says that it speaks another protocol.
  package static func ofPorts(of service: Service, routedPorts: [Int]) -> [ProtectionGap] {
    let protocols = service.declaredProtocols
    return service.template.ports.compactMap { port in
      let isLocal = port.address.flatMap { IPAddress($0) }?.isLocalTarget ?? false
      let isRouted = routedPorts.contains(port.target)
      guard port.transport == .tcp, !isLocal, isRouted || protocols[port.target] != .tcp else { return nil }
      let otherwise =
        isRouted ? "" : "; if it does not serve the site, list it in the label `\(Service.tcpPortsLabel)`"
      return ProtectionGap(
        cause: .port(port),
        message:
          "port \(port.target) is published, where neither the route's password nor its allowed networks apply",
        remedy: "remove it from `ports`, or publish it on 127.0.0.1 only" + otherwise)
    }
  }

  /// An empty route turns the site off, unless a port keeps it open.
  private static func ofMissingRoute(_ service: Service) -> [ProtectionGap] {
    let route = ServiceLabel.route.rawValue
    guard service.labels[route] == nil || !service.template.ports.isEmpty else { return [] }
    return labels.filter { service.labels[$0] != nil }.map {
      ProtectionGap(
        cause: .label($0), message: "`\($0)` protects nothing, because the service has no route",
        remedy: "name the site in `\(route)`, or remove the label")
    }
  }
}

/// The protections that all routes of a service have, by its own labels or by those of a route above.
struct RouteProtection {
  let hasPassword: Bool
  let hasAllowedNetworks: Bool

  var isPresent: Bool { hasPassword || hasAllowedNetworks }

  init(of service: Service, among services: [Service]) {
    func coversAll(_ protects: (RouteOptions) -> Bool) -> Bool {
      let protected = services.filter { $0.routeOptions.map(protects) ?? false }.flatMap(\.routes)
      let locations = protected.map { $0.location + "/" }
      return service.routes.allSatisfy { locations.contains(where: ($0.location + "/").hasPrefix) }
    }
    hasPassword = coversAll { $0.password != nil }
    hasAllowedNetworks = coversAll { $0.allowedNetworks != nil }
  }
}
