import Cluster
import Raft

// MARK: Load balancer

extension ServiceReconciler {
  mutating func balance(_ excerpt: SharedExcerpt, with needed: [RetainedOrphan], _ desired: inout [Action]) {
    guard excerpt.state.nodes.runsBalancer(node), !attempts.isBusy(.balancer) else {
      return
    }
    let candidates = TrafficCandidates(containers: containers ?? [], avoided: avoidedTasks)
    let planner = BalancingPlanner(
      node: node, excerpt: excerpt,
      containers: balancedContainers.stableValue(for: candidates, \.chosen),
      orphans: needed)
    var next = balancings.stableValue(for: planner, \.balancing)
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
