import Cluster
import Raft

// MARK: Load balancer

extension ServiceReconciler {
  mutating func balance(_ excerpt: SharedExcerpt, with needed: Orphans, _ desired: inout [Action]) {
    guard excerpt.state.nodes.runsBalancer(node), !attempts.isBusy(.balancer) else {
      return
    }
    let candidates = TrafficCandidates(containers: containers ?? [], avoided: unhealthy.avoided)
    let planner = BalancingPlanner(
      node: node, excerpt: excerpt,
      containers: balancedContainers.stableValue(for: candidates, \.chosen),
      orphans: needed,
      orphansWithTraffic: serversWithTraffic(of: needed, excerpt.state))
    var next = balancings.stableValue(for: planner, \.balancing)
    keepFormerPorts(of: needed, in: &next, excerpt.state)
    if containers == nil, excerpt.state.nodes.runsContainers(node) {
      // The servers stay while the engine does not answer, but failovers and renewals still take effect.
      guard let balancing, let databases = next.routing?.databases else { return }
      let certificates = next.certificates
      next = balancing
      next.certificates = certificates
      next.routing?.databases = databases
    }
    if next != balancing || attempts.hasFailures && attempts.retryTime(of: Action.balancerRetryKey) != nil {
      desired.append(.balance(next))
    }
  }

  /// An orphan may listen on another port than its service's present version. Only the load balancer still knows it.
  private func keepFormerPorts(of orphans: Orphans, in next: inout Balancing, _ state: StateExcerpt) {
    for (name, containers) in orphans {
      guard let service = state.services[name] else { continue }
      for (place, frontend) in next.frontends.enumerated() {
        let published = service.specification.template.ports
          .first { $0.isProxied && $0.published == frontend.port }?.published
        // In a handover, another service's frontend has the same route.
        let routes = frontend.routes.filter {
          service.specification.routes.contains($0)
            && frontend.name == HostRoute.frontendName(of: name, port: $0.port)
        }
        let missing = containers.filter { container in
          !frontend.servers.contains { $0.name.hasPrefix("\(container.task)_") }
        }
        next.frontends[place].servers.insert(
          contentsOf: missing.compactMap { server(of: $0, in: service, at: published, or: routes) }, at: 0)
      }
    }
  }

  private func serversWithTraffic(of orphans: Orphans, _ state: StateExcerpt) -> [String] {
    var servers: [String] = []
    for (name, containers) in orphans {
      for port in state.services[name]?.specification.visitorPorts ?? [] {
        servers += containers.filter { hasTraffic($0.task, port) }.map { Balancing.serverName($0.task, port) }
      }
    }
    return servers
  }
}

/// Derives the containers that get traffic.
struct TrafficCandidates: Equatable, Sendable {
  let containers: [ContainerObservation]
  let avoided: [TaskID]

  var chosen: [ContainerObservation] { containers.filter { $0.getsTraffic(avoiding: avoided) } }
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
