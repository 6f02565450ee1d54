package import Cluster

/// The services whose logs and failed requests a node keeps. Those of a stack stay until the stack is removed, so they
/// outlast a deploy that renames a service. As in Swarm, those of a service without a stack are removed with it.
package struct KeptLogs: Sendable {
  private let services: Set<ServiceName>
  private let stacks: Set<String>

  /// - Parameter services: all of the cluster.
  package init(_ services: [ServiceName]) {
    self.services = Set(services)
    stacks = Set(services.map(\.stack)).subtracting([ServiceName.standaloneStack])
  }

  package func contains(_ service: ServiceName) -> Bool {
    stacks.contains(service.stack) || services.contains(service)
  }
}
