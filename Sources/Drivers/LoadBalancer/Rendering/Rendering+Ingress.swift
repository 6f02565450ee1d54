import Cluster
import Glibc

/// One address that cannot be bound would keep HAProxy from loading its configuration.
private let kernelHasIPv6 = access("/proc/net/if_inet6", F_OK) == 0

extension Rendering {
  /// The ingress addresses that `configuration.bind` does not cover. `transparent` binds an address that the
  /// node lacks.
  func ingressBinds(_ frontend: Balancing.Frontend) -> [String] {
    frontend.ingressAddresses.filter { address in
      configuration.bind != "::" && (address.contains(":") ? kernelHasIPv6 : configuration.bind != "0.0.0.0")
    }.map { "bind \(endpoint($0, frontend.port)) transparent" }
  }

  /// Clients open their next connection to the new holder.
  func ingressHandover(_ frontend: Balancing.Frontend) -> [String] {
    guard frontend.isLeavingIngress, !frontend.ingressAddresses.isEmpty else { return [] }
    let addresses = frontend.ingressAddresses.joined(separator: " ")
    return ["http-after-response set-header connection close if { dst \(addresses) } !{ status 101 }"]
  }
}
