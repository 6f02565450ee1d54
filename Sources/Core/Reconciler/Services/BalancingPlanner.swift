import Cluster
import Raft

/// Derives the configuration of a node's load balancer. Equal planners give equal configurations.
struct BalancingPlanner: Equatable, Sendable {
  let node: String
  let excerpt: SharedExcerpt
  /// The node's healthy containers.
  let containers: [ContainerObservation]
  /// Those that must keep serving without a task.
  let orphans: ServiceReconciler.Orphans
  /// The orphans' servers that the load balancer has. One that was left out is not added again.
  let orphansWithTraffic: [String]

  var state: StateExcerpt { excerpt.state }

  var balancing: Balancing { Balancing(frontends: frontends, routing: routing) }

  private var frontends: [Balancing.Frontend] {
    var frontends: [Balancing.Frontend] = []
    for (name, service) in state.services {
      for port in service.specification.template.ports where port.isProxied {
        var frontend = Balancing.Frontend(
          name: "\(name.stack)_\(name.service)_\(port.published)", port: port.published,
          servers: servers(of: name, service, at: port), elsewhere: balancersElsewhere(port: port.published))
        frontend.targetPort = port.target
        frontend.isProxy = state.isProxy(name)
        frontend.applicationProtocol = service.specification.declaredProtocols[port.target]
        frontend.sendsProxyProtocol = service.specification.proxyProtocolPorts.contains(port.target)
        state.addIngress(ofStack: name.stack, to: &frontend, on: node)
        frontends.append(frontend)
      }
    }
    return frontends.answeringChallenges(of: state).sorted { $0.port < $1.port }
  }

  private func balancersElsewhere(port: Int) -> [Balancing.Server] {
    guard !state.confinesTraffic else { return [] }
    return state.nodes.values.compactMap { other in
      guard other.description.runsBalancer, other.name != node else { return nil }
      return Balancing.Server(name: other.name, address: other.description.address, port: port)
    }
  }

  /// The node's healthy containers of a service, by age. Those of old revisions use their own target port.
  private func servers(of name: ServiceName, _ service: ServiceState, at published: Port) -> [Balancing
    .Server]
  {
    containers.compactMap { container in
      guard let task = state.tasks[container.task] else {
        let isKept =
          isNeededOrphan(container, of: name)
          && orphansWithTraffic.contains(Balancing.serverName(container.task, published))
        return isKept ? container.server(for: published) : nil
      }
      guard task.service == name, task.node == node,
        let port = service.ports(of: task.revision).first(where: {
          $0.published == published.published && $0.transport == published.transport
        })
      else { return nil }
      return container.server(for: port)
    }
  }

  func isNeededOrphan(_ container: ContainerObservation, of name: ServiceName) -> Bool {
    orphans[name]?.contains(container) == true
  }
}

extension ContainerObservation {
  fileprivate func server(for port: Port) -> Balancing.Server? {
    address.map {
      Balancing.Server(name: Balancing.serverName(task, port), address: $0, port: port.target)
    }
  }
}
