import Cluster
import Raft

// MARK: Load balancer

extension ServiceReconciler {
  mutating func balance(_ state: State, with needed: Orphans, _ desired: inout [Action]) {
    guard state.nodes[node, \.description.runsBalancer] == true else { return }
    var next: Balancing
    if containers != nil || state.nodes[node, \.description.runsContainers] == false {
      next = Balancing(frontends: frontends(state, needed), routing: routing(state, needed))
    } else {
      // The servers stay while the engine does not answer, but database addresses still follow a failover.
      guard let balancing, let databases = routing(state, needed)?.databases else { return }
      next = balancing
      next.routing?.databases = databases
    }
    let action = Action.balance(next)
    if next != balancing || attempts.failureCount(of: action) > 0 { desired.append(action) }
  }

  private func frontends(_ state: State, _ needed: Orphans) -> [Balancing.Frontend] {
    var frontends: [Balancing.Frontend] = []
    for name in state.services.keys {
      for port in state.services[name, \.specification.template.ports] ?? [] where port.isProxied {
        var frontend = Balancing.Frontend(
          name: "\(name.stack)_\(name.service)_\(port.published)", port: port.published,
          servers: servers(of: name, at: port, besides: needed[name] ?? [], state),
          elsewhere: balancersElsewhere(state, port: port.published))
        frontend.targetPort = port.target
        frontend.isProxy = state.isProxy(name)
        frontend.applicationProtocol = state.services[name, \.specification.declaredProtocols]?[port.target]
        frontend.sendsProxyProtocol =
          state.services[name, \.specification.proxyProtocolPorts]?.contains(port.target) == true
        state.addIngress(ofStack: name.stack, to: &frontend, on: node)
        frontends.append(frontend)
      }
    }
    return frontends.answeringChallenges(of: state).sorted { $0.port < $1.port }
  }

  private func balancersElsewhere(_ state: State, port: Int) -> [Balancing.Server] {
    state.nodes.values.compactMap { other in
      guard other.description.runsBalancer, other.name != node else { return nil }
      return Balancing.Server(name: other.name, address: other.description.address, port: port)
    }
  }

  /// The node's healthy containers of a service, by age. Those of old revisions use their own target port.
  private func servers(
    of name: ServiceName, at published: Port, besides orphans: [ContainerObservation], _ state: State
  ) -> [Balancing.Server] {
    (containers ?? []).compactMap { container in
      guard container.isHealthy else { return nil }
      guard let task = state.tasks[container.task] else {
        let isKept = orphans.contains(container) && hasTraffic(container.task, published)
        return isKept ? container.server(for: published) : nil
      }
      guard task.node == node, task.service == name,
        let ports = state.services[name, { $0.ports(of: task.revision) }],
        let port = ports.first(where: {
          $0.published == published.published && $0.transport == published.transport
        })
      else { return nil }
      return container.server(for: port)
    }
  }
}

extension ContainerObservation {
  fileprivate func server(for port: Port) -> Balancing.Server? {
    address.map {
      Balancing.Server(name: Balancing.serverName(task, port), address: $0, port: port.target)
    }
  }
}

extension Balancing {
  static func serverName(_ task: TaskID, _ port: Port) -> String { "\(task)_\(port.target)" }

  func contains(_ task: TaskID) -> Bool {
    let prefix = "\(task)_"
    return frontends.contains { $0.servers.contains { $0.name.hasPrefix(prefix) } }
      || routing?.services.contains { $0.servers.contains { $0.name.hasPrefix(prefix) } } == true
  }
}

extension Attempts {
  /// The configuration being sent to the load balancer; nil if none.
  var balancing: Balancing? {
    guard case .balance(let balancing)? = action(on: .balancer) else { return nil }
    return balancing
  }
}

extension Action {
  private static let longestUnbalanced = Duration.milliseconds(1_600)

  static var balancerRetryKey: RetryKey {
    RetryKey(target: .balancer, word: "balance", longestRetryDelay: longestUnbalanced)
  }
}
