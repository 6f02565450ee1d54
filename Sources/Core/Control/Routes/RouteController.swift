import Cluster
import Timing

extension Controllers {
  /// The longest that a former target waits for a load balancer to follow a handover.
  static let routeDrainLimit = Duration.seconds(30)

  /// A request that got the former route just before a reload may still wait three times for HAProxy's next checks.
  static let routeLingers = Duration.seconds(3)

  /// Gives routes to their new targets once those serve, and relieves the former ones once all nodes have followed.
  mutating func decideRoutes(_ input: ControllerInput, _ pass: inout ControllerPass) {
    let keepers = input.state.services.filter { !$0.1.keptRoutes.isEmpty }
    guard !keepers.isEmpty else { return }
    let table = RouteTable(input.state.services)
    let followed = input.followedHosts
    let reports = input.reports.filter { input.silence(of: $0.0) < settings.nodeLostAfter }.map(\.1)
    for (name, service) in keepers {
      let due = service.keptRoutes.filter { kept in
        if kept.isDraining {
          let location = kept.route.location
          let isOverdue = timers.hasHeld(
            .routeDraining(location, since: kept.since), for: Self.routeDrainLimit, &pass)
          return isOverdue
            || followed.contains(kept.route.host)
              && timers.hasHeld(.routeFollowed(location, since: kept.since), for: Self.routeLingers, &pass)
        }
        if table.isDeclared(kept, of: name) { return false }
        guard let next = table.declaredTarget(of: kept.route.location),
          let successor = input.state.services[next.service]
        else { return true }
        // With no replicas, the operator wants no answer from that service.
        return [service, successor].contains { $0.specification.mode == .replicated(0) }
          || reports.contains { $0.appliedIndex >= kept.since && $0.serves(next, in: input.state) }
      }
      if !due.isEmpty { pass.propose(.handOver(name, due)) }
    }
  }
}

extension ControllerInput {
  /// The hosts whose present routes all load balancers have. A ready node without a report counts as having no routes,
  /// so the former target keeps serving, at most for `routeDrainLimit`.
  fileprivate var followedHosts: Set<String> {
    let digests = RouteDigests(state)
    let loaded = state.nodes.values.filter { $0.description.runsBalancer && $0.health == .ready }
      .map { Set(reports[$0.name]?.routes ?? []) }
    let hosts = state.certificates.routedHosts(of: state.services).filter { host in
      guard let digest = digests.digest(of: host, in: state) else { return false }
      return loaded.allSatisfy { $0.contains(digest) }
    }
    return Set(hosts.map(\.host))
  }
}

extension Report {
  /// Whether one of the node's tasks accepts connections at the target's port.
  fileprivate func serves(_ target: RouteTable.Target, in state: State) -> Bool {
    let port = Port(target: target.route.port, published: HostRoute.httpsPort)
    return tasks.contains { report in
      guard report.phase == .serving, !report.closedPorts.contains(port.published),
        let task = state.tasks[report.task], task.service == target.service
      else { return false }
      return state.services[task.service]?.routedPort(port, of: task.revision) != nil
    }
  }
}
