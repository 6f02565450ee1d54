import Cluster
import Timing

// MARK: Load balancer

extension ServiceReconciler {
  mutating func balance(_ pass: Pass, with needed: [RetainedOrphan], _ desired: inout [Action]) {
    let excerpt = pass.excerpt
    guard excerpt.state.nodes.runsBalancer(node), !attempts.isBusy(.balancer) else {
      return
    }
    let listed = containers == nil ? listedContainers(excerpt.state) : nil
    let known = containers ?? listed
    let listedOrphans = (listed ?? []).filter { !excerpt.state.tasks.has($0.task) }.map {
      RetainedOrphan(container: $0, servers: listedServers(of: $0.task))
    }
    let candidates = TrafficCandidates(containers: known ?? [], avoided: avoidedTasks)
    let planner = BalancingPlanner(
      node: node, excerpt: excerpt,
      containers: balancedContainers.stableValue(for: candidates, \.chosen),
      orphans: needed + listedOrphans, portSplits: pass.facts.portSplits)
    var next = balancings.stableValue(for: planner, \.balancing)
    if known == nil, excerpt.state.nodes.runsContainers(node) {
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

  /// The containers that the load balancer lists, for the first configuration of a process that has started while the
  /// engine does not answer. Without that configuration the node would hold no requests and follow no failover.
  private func listedContainers(_ state: StateExcerpt) -> [ContainerObservation]? {
    guard balancing == nil, isUnavailable("containers"), let balancer,
      balancer.serving.allSatisfy({ balancer.addresses.has($0.task) })
    else { return nil }
    return balancer.addresses.compactMap { task, address in
      guard let identity = state.tasks[task]?.identity ?? identity(ofListedOrphan: task, state) else {
        return nil
      }
      var container = ContainerObservation(
        task: task, identity: identity, name: "", container: "", condition: .running, health: .healthy)
      container.address = address
      return container
    }
  }

  /// Only the container's labels have its slot and revision. Nil if no service can claim it.
  private func identity(ofListedOrphan task: TaskID, _ state: StateExcerpt) -> TaskIdentity? {
    let ports = listedServers(of: task).map(\.published)
    let publisher = state.services.first { _, service in
      service.specification.template.ports.contains { $0.isProxied && ports.contains($0.published) }
    }
    let service = state.network?.attachments[task]?.service ?? publisher?.0
    return service.map { TaskIdentity(service: $0, slot: 0, revision: 0) }
  }
}

/// Derives the containers that get traffic.
struct TrafficCandidates: Equatable, Sendable {
  let containers: [ContainerObservation]
  let avoided: [TaskID]

  var chosen: [ContainerObservation] { containers.filter { $0.getsTraffic(avoiding: avoided) } }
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
