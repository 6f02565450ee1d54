import Cluster
import Raft

// MARK: Load balancer

extension ServiceReconciler {
  mutating func balance(_ excerpt: SharedExcerpt, with needed: [RetainedOrphan], _ desired: inout [Action]) {
    guard excerpt.state.nodes.runsBalancer(node), !attempts.isBusy(.balancer) else {
      return
    }
    let known = containers ?? listedContainers(excerpt.state)
    let candidates = TrafficCandidates(containers: known ?? [], avoided: avoidedTasks)
    let planner = BalancingPlanner(
      node: node, excerpt: excerpt,
      containers: balancedContainers.stableValue(for: candidates, \.chosen),
      orphans: needed)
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

  /// The containers that the load balancer serves, for the first configuration of a process that has started while the
  /// engine does not answer. Without that configuration its databases' routes would follow no failover.
  ///
  /// Nil if the log lacks the address of any of them, because that container would lose its traffic.
  private func listedContainers(_ state: StateExcerpt) -> [ContainerObservation]? {
    guard balancing == nil, isUnavailable("containers"), let balancer, let network = state.network,
      network.isActive
    else { return nil }
    var listed: [ContainerObservation] = []
    for id in Set(balancer.serving.map(\.task)).sorted() {
      guard let task = state.tasks[id], let attachment = network.attachments[id] else { return nil }
      var container = ContainerObservation(
        task: id, identity: task.identity, name: task.containerName, container: "", condition: .running,
        health: .healthy)
      container.address = attachment.address.description
      listed.append(container)
    }
    return listed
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
