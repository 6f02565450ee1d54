import Cluster
import Timing

extension Controllers {
  /// An order waits at most this long for a load balancer, because its domains may lead to the others.
  static let challengeReadyWithinMilliseconds: Int64 = 60_000
  /// A rollout of a new certificate that has failed is repeated after this time.
  static let certificateRolloutRetry = Duration.seconds(300)
  /// The time that a manager has to report that an order has exceeded its limit.
  static let orderReportWithinMilliseconds: Int64 = 60_000
  /// Each order is a process, and a stack may bring hundreds of hosts at once. A slow order counts only for a while.
  static let simultaneousRouteOrders = 4
  static let orderCountsForMilliseconds: UInt64 = 30_000

  /// Begins the orders that are due, ends those whose manager is gone, and restarts services with an old pair.
  mutating func decideCertificates(_ input: ControllerInput, _ pass: inout ControllerPass) {
    var restarted: [ServiceName] = []
    var running = input.state.certificates.values.count {
      $0.order != nil
        && (input.wallClockMilliseconds &- $0.orderedMilliseconds).magnitude < Self.orderCountsForMilliseconds
    }
    let failing = input.state.certificates.failingValidations
    // The certificates that have failed most go last.
    for certificate in input.state.certificates.values.sorted(by: { $0.failures < $1.failures }) {
      if let change = nextChange(of: certificate, among: failing, input, &pass),
        !certificate.isForRoute || certificate.order != nil || running < Self.simultaneousRouteOrders
      {
        if certificate.order == nil { running += 1 }
        pass.propose(.certificate(certificate.name, change))
      }
      for service in input.state.tls.services(using: certificate) where !restarted.contains(service) {
        guard isRestartDue(of: service, for: certificate, input, &pass) else { continue }
        restarted.append(service)
        pass.propose(.restart(service))
      }
    }
  }

  private mutating func nextChange(
    of certificate: CertificateState, among failing: Int, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> CertificateChange? {
    let now = input.wallClockMilliseconds
    guard now > 0, !input.state.isRehearsal else { return nil }
    if let order = certificate.order {
      if input.state.nodes[order.node]?.health != .ready {
        return .fail(order: order.id, reason: "node \(order.node) was lost during the order")
      }
      let limit = certificate.specification.orderLimitMilliseconds + Self.orderReportWithinMilliseconds
      let isOverdue = now &- certificate.orderedMilliseconds > limit
      return isOverdue ? .fail(order: order.id, reason: "the manager reported no result") : nil
    }
    guard !input.state.tls.needsKeys(certificate),
      certificate.nextOrderMilliseconds(at: now, among: failing) == now
    else {
      return nil
    }
    if let limit = balancerWait(for: certificate, input),
      !timers.hasHeld(.certificateDue(certificate.name), for: limit, &pass)
    {
      return nil
    }
    return orderingNode(for: certificate, input).map { .begin(node: $0) }
  }

  /// The longest wait for load balancers that do not answer the certificate's challenge yet; nil if all do.
  private func balancerWait(for certificate: CertificateState, _ input: ControllerInput) -> Duration? {
    guard let digest = certificate.httpChallenge?.digest else { return nil }
    /// A node without a report is waited for: the authority may send its request to any load balancer.
    func answersChallenge(_ node: String) -> Bool {
      guard let report = input.reports[node] else { return false }
      return report.challenges.contains(digest)
    }
    let isAnswered = input.state.nodes.values.allSatisfy { node in
      !node.description.runsBalancer || node.health != .ready
        || answersChallenge(node.name)
    }
    guard !isAnswered else { return nil }
    // One broken load balancer must not use up a short-lived certificate's time for renewal.
    let spare = certificate.issued.map { max($0.lifetimeMilliseconds / 24, 10_000) }
    return .milliseconds(Int(min(Self.challengeReadyWithinMilliseconds, spare ?? .max)))
  }

  /// The leader; after a failure the next manager, because the fault may lie in one machine or its uplink.
  private func orderingNode(for certificate: CertificateState, _ input: ControllerInput) -> String? {
    let heard = input.state.nodes.values.filter {
      $0.description.isManager && $0.health == .ready && input.silence(of: $0.name) < settings.nodeLostAfter
    }.map(\.name)
    let connected = heard.filter { !input.reportsOutsideLost($0) }
    let names = connected.isEmpty ? heard : connected
    let preferred =
      certificate.failures == 0
      ? names.first(where: { $0 == input.leader }) : names.first(where: { $0 > certificate.failedNode })
    return preferred ?? names.first
  }

  /// An operator's rollout is left to finish, and a paused one is left to the operator.
  private mutating func isRestartDue(
    of name: ServiceName, for certificate: CertificateState, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Bool {
    guard let service = input.state.services[name] else { return false }
    let outdated = input.state.tasks(of: name, predating: certificate)
    guard !outdated.isEmpty else { return false }
    // Tasks of earlier revisions are replaced anyway, when their node is back.
    let hasCurrent = outdated.contains { $0.revision == service.revision }
    guard let rollout = service.rollout else { return hasCurrent }
    let wasRestart = service.template(of: rollout.from) == service.template(of: rollout.to)
    let waiting = Condition.certificateOutdated(name)
    switch rollout.phase {
    // The rollout's group may take long.
    case .updating where rollout.isFinished: return hasCurrent
    case .updating, .rollingBack: return false
    case .completed: return hasCurrent
    case .paused: return wasRestart && timers.hasHeld(waiting, for: Self.certificateRolloutRetry, &pass)
    case .rolledBack:
      // A waiting `tercet deploy` has to see its rollback first.
      let delay = wasRestart ? Self.certificateRolloutRetry : Duration.seconds(5)
      return hasCurrent && timers.hasHeld(waiting, for: delay, &pass)
    }
  }
}
