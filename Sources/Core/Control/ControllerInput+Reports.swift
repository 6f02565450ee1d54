import Cluster

// Questions about a node's last report, which is missing until this manager has heard the node. None of them checks the
// report's age: `silence(of:)` and the node's health in the log say whether the node is alive.

extension ControllerInput {
  /// Whether the node reports that its container engine does not answer.
  ///
  /// A node without a report is not suspected, so a change of leader disqualifies no node. A node that stays silent is
  /// judged by its silence instead.
  func reportsEngineFailure(_ node: String) -> Bool {
    guard let report = reports[node] else { return false }
    return report.lacksEngine
  }

  /// Whether the node has yet to tell which containers it has: to a new leader, or after the start of its manager.
  func awaitsContainers(of node: String) -> Bool { reports[node]?.awaitsEngine ?? true }

  /// Whether the node reports that its load balancer has failed.
  ///
  /// A node without a report is not suspected, so a change of leader does not make its zone look closed to visitors.
  func reportsBalancerFailure(_ node: String) -> Bool {
    guard let report = reports[node] else { return false }
    return report.problems.contains { $0.code == .balancerFailed }
  }

  /// Whether the node reports that its probe of the outside fails.
  ///
  /// The probe is optional. A node without a probe or a report counts as connected, or a cluster without probes would
  /// have no connected node.
  func reportsOutsideLost(_ node: String) -> Bool {
    guard let outside = reports[node]?.outside else { return false }
    return !outside.isReachable
  }
}

extension ControllerInput {
  /// The cache as its node has last reported it; nil if the node has not.
  func report(of cache: Cache) -> CacheReport? {
    reports[cache.node]?.caches.first { $0.cache == cache.name }
  }
}
