import Cluster

// The service address of the node's data path probe. Its requests pass the relay and the router like any other, to a
// server on the bridge. It is not a `Route`: peers do not check it, and it counts as no service's traffic.

extension Rendering {
  static let probeRoute = "tercet:probe"

  func backends(of probe: ServiceRouting.ProbeRoute) -> [String] {
    Mode.allCases.map { mode in
      backend("\(Self.probeRoute):\(Route.Tier.local):\(mode)", mode) {
        // The probe tries again itself, and tells an error page from a slow HAProxy.
        "timeout connect 500ms"
        "retries 0"
        "server tercet:probe \(probe.server)"
      }
    }
  }
}
