import Cluster
import Timing

/// Derives the configuration of a node's load balancer. Equal planners give equal configurations.
struct BalancingPlanner: Equatable, Sendable {
  let node: String
  let excerpt: SharedExcerpt
  /// The node's healthy containers, and those of last resort.
  let containers: [ContainerObservation]
  let orphans: [RetainedOrphan]
  let portSplits: SortedMap<ServiceName, [PortSurvey.Split]>

  var state: StateExcerpt { excerpt.state }

  var balancing: Balancing {
    var result = Balancing(frontends: frontends, routing: routing)
    result.certificates = certificates
    result.accessLog = state.settings[.accessLog]
    result.trustedProxies = networks(in: .trustedProxies)
    result.proxyProtocolFrom = networks(in: .proxyProtocolFrom) ?? []
    return result
  }

  private func networks(in setting: SettingName) -> [String]? {
    state.settings[setting].map { $0 == "none" ? [] : SettingName.items(of: $0) }
  }

  private var frontends: [Balancing.Frontend] {
    var frontends: [Balancing.Frontend] = []
    let routes = RouteTable(servedIn: state)
    for (name, service) in state.services {
      for var frontend in publishedFrontends(of: name, service) + routedFrontends(of: name, service, routes) {
        frontend.isProxy = state.isProxy(name)
        frontend.sendsProxyProtocol = service.specification.proxyProtocolPorts.contains(frontend.targetPort)
        frontend.allowsPurges = service.specification.allowsPublicPurges
        state.addIngress(ofStack: name.stack, to: &frontend, on: node)
        frontends.append(frontend)
      }
    }
    return frontends.answeringChallenges(of: state).sorted { $0.port < $1.port }
  }

  private func publishedFrontends(of name: ServiceName, _ service: ServiceState) -> [Balancing.Frontend] {
    service.specification.template.ports.filter(\.isProxied).map { port in
      let own = servers(of: name, at: port) { service.port(behind: port, of: $0) }
      var frontend = Balancing.Frontend(
        name: "\(name.stack)_\(name.service)_\(port.published)", port: port.published, servers: own,
        elsewhere: port.address == nil ? balancersElsewhere(port: port.published) : [])
      frontend.address = port.address
      frontend.targetPort = port.target
      frontend.applicationProtocol =
        service.specification.declaredProtocols[port.target] ?? (takesPurges(name, at: port) ? .http : nil)
      return frontend
    }
  }

  /// A port that takes purges is HTTP. If that had to be detected, a slow visitor's `PURGE` would pass as
  /// plain TCP.
  private func takesPurges(_ name: ServiceName, at port: Port) -> Bool {
    guard let purger = state.purgers[name.stack] else { return false }
    return purger.cache == name.service && purger.port == port.target
  }

  private func balancersElsewhere(port: Int) -> [Balancing.Server] {
    guard !state.confinesTraffic else { return [] }
    return state.nodes.values.compactMap { other in
      guard other.description.runsBalancer, other.name != node else { return nil }
      return Balancing.Server(name: other.name, address: other.description.address, port: port)
    }
  }

  /// The node's servers of a service, by age. Those of old revisions use their own target port.
  func servers(of name: ServiceName, at published: Port, ofRevision: (UInt64) -> Port?) -> [Balancing.Server]
  {
    containers.compactMap { container in
      guard let task = state.tasks[container.task] else {
        guard let orphan = orphan(container, of: name), let service = state.services[name] else { return nil }
        return orphan.target(behind: published, of: service).flatMap(container.server)
      }
      guard task.service == name, task.node == node, let port = ofRevision(task.revision) else { return nil }
      return container.server(at: port.target)
    }
  }

  /// The orphan, or nil unless the container is a retained orphan of the service.
  func orphan(_ container: ContainerObservation, of name: ServiceName) -> RetainedOrphan? {
    orphans.first { $0.container.task == container.task && $0.container.identity.service == name }
  }
}

extension ContainerObservation {
  /// - Parameter port: 0 behind the service address.
  func server(at port: Int) -> Balancing.Server? {
    address.map { Balancing.Server(task: task, address: $0, port: port) }
  }
}
