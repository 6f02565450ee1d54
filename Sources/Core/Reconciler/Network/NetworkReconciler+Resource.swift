import Cluster
import Timing

extension NetworkReconciler: ResourceReconciler {
  var problems: [Problem] {
    let own = network.problem.map { [Problem(.networkFailed, "cluster network: \($0)")] } ?? []
    return network.host.problems + linkProblems + own
  }

  func share(_ facts: inout LocalFacts) { facts.networkedTasks = network.applied?.tasks ?? [] }

  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    guard case .network(let seen) = observation else { return false }
    return network.observe(seen, at: now)
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    guard case .network(let plan) = action else {
      preconditionFailure("the network reconciler started another resource's action")
    }
    if let message = result.failure { return network.didFail(message) }
    network.didApply(plan)
    attempts.forgetFailures(of: .network)
  }

  func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.network = networkReport(state, facts)
  }
}

extension Action {
  /// After a fault within the tolerance, the retry must come before the ingress leaves the node.
  private static let longestUnconfigured = Duration.milliseconds(1_600)

  /// Corrected settings are tried at once.
  static func retryKey(ofNetwork plan: NetworkPlan?) -> RetryKey {
    RetryKey(
      target: .network,
      word: plan.map { "\($0.topology.range) \($0.topology.settings.port) \($0.topology.settings.mtu)" }
        ?? "remove",
      longestRetryDelay: longestUnconfigured)
  }
}
