/// How well a node would serve the visitors of an ingress, from the best to the worst.
public enum IngressFitness: Hashable, Comparable, Sendable {
  case fit
  case drained
  /// Some of the published ports may not answer, or its tasks may not reach their services or database.
  case degraded
  case withoutOutside
  /// It has not been in touch with the leader for long enough to trust its state.
  case returning
  case unable
  case lost

  /// Follows a node's name.
  public var summary: String {
    switch self {
    case .fit: "is fit"
    case .drained: "is drained"
    case .degraded: "does not reach all ports, services and databases"
    case .withoutOutside: "does not reach the outside"
    case .returning: "is not ready"
    case .unable: "cannot hold it"
    case .lost: "is lost"
    }
  }
}

extension State {
  /// - Parameter report: nil if the node is silent.
  public func fitness(of node: Node, forIngress stack: String, report: Report?) -> IngressFitness {
    guard let report, node.health == .ready else { return .lost }
    guard let seen = report.ingress(of: stack), seen.obstacle == nil else { return .unable }
    // A node that has the address does not need to take it.
    guard seen.isSettled || (seen.isHeld && ingresses[stack]?.holder == node.name) else { return .returning }
    if report.outside?.isReachable == false { return .withoutOutside }
    let isPathBroken = report.network?.dataPath?.faults.contains { affects(stack, $0.step) } == true
    if seen.lacksPrimary || isPathBroken { return .degraded }
    // These may keep it from reaching other nodes' tasks, or concern only another stack's port.
    let hasFault = report.network?.error != nil || report.problems.contains { $0.code == .balancerFailed }
    for (service, ports) in publishers(ofStack: stack) {
      let needsOwnTask = hasFault || ports.contains { $0.mode == .host }
      if needsOwnTask, !report.serves(service) { return .degraded }
    }
    return node.availability == .active ? .fit : .drained
  }

  private func affects(_ stack: String, _ step: DataPathStep) -> Bool {
    switch step {
    case .name, .service: true
    case .database(let name): databases[name, \.stack] == stack
    case .peer: false
    }
  }
}

extension Report {
  public func ingress(of stack: String) -> IngressReport? { ingresses.first { $0.stack == stack } }

  /// The service's containers on the node, orphans included.
  public func containers(of service: ServiceName) -> [TaskReport] {
    let prefix = "\(service.stack)_\(service.service)."
    return tasks.filter { $0.name.utf8.starts(with: prefix.utf8) }
  }

  public func serves(_ service: ServiceName) -> Bool {
    containers(of: service).contains { $0.phase == .serving }
  }
}
