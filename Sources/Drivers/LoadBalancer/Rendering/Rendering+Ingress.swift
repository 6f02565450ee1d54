import Cluster

extension Rendering {
  /// `transparent` binds an address that the node lacks.
  func ingressBinds(_ frontend: Balancing.Frontend) -> [String] {
    uncoveredIngressAddresses(frontend).map { "bind \(endpoint($0, frontend.port)) transparent" }
  }

  /// The ingress addresses that `configuration.bind` does not cover.
  func uncoveredIngressAddresses(_ frontend: Balancing.Frontend) -> [String] {
    guard let bind = configuration.bind else { return [] }
    return frontend.ingressAddresses.filter { address in
      bind != "::" && (address.contains(":") ? hasIPv6 : bind != "0.0.0.0")
    }
  }

  /// Clients open their next connection to the new holder.
  func ingressHandover(_ frontend: Balancing.Frontend) -> [String] {
    guard frontend.isLeavingIngress, !frontend.ingressAddresses.isEmpty else { return [] }
    let addresses = frontend.ingressAddresses.joined(separator: " ")
    return ["http-after-response set-header connection close if { dst \(addresses) } !{ status 101 }"]
  }
}
