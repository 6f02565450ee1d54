import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  /// The ingresses, sorted by stack.
  var ingresses: [IngressStatus] {
    state.ingresses.map { stack, ingress in
      var status = IngressStatus(
        stack: stack, addresses: ingress.specification.addresses, holder: ingress.holder,
        generation: ingress.generation)
      status.handoverFrom = ingress.handover?.node
      status.requestedHolder = ingress.requestedHolder
      // The other nodes hear the holder's guard while its manager is away.
      status.held = state.nodes.keys.contains { node in
        guard let seen = ingressReport(stack, of: node), seen.generation == ingress.generation else {
          return false
        }
        let isOwnWord = ingress.holder.flatMap { ingressReport(stack, of: $0) } != nil
        return isOwnWord ? node == ingress.holder && seen.isHeld : seen.hearsHolder
      }
      if !status.held, ingress.holder.map(isUnheard) == true { status.holderUnheard = true }
      status.nodes = view.ingressFitness(ofStack: stack).map { node, fitness in
        if isUnheard(node) { return IngressStatus.Node(name: node, obstacle: "is not heard by \(view.node)") }
        let detail = ingressReport(stack, of: node)?.obstacle.map { ": \($0)" } ?? ""
        return IngressStatus.Node(
          name: node, obstacle: fitness.grade == .fit ? nil : fitness.summary + detail)
      }
      if ingress.handover?.isRerouting == true { describeRerouting(in: &status) }
      if let delay = ingress.rateLimitDelay(isUrgent: false, at: view.wallClockMilliseconds) {
        status.rateLimitedSeconds = (delay.milliseconds + 999) / 1_000
      }
      addConflicts(to: &status)
      return status
    }
  }

  private func describeRerouting(in status: inout IngressStatus) {
    switch state.rerouting(ofStack: status.stack) {
    case .done:
      let delay = state.propagationDelay(ofStack: status.stack) ?? .zero
      status.handoverAwaits = "the propagation delay of \(DurationText(delay))"
    case .pending(let job, let reason):
      status.handoverAwaits = "job \(job)" + (reason.isEmpty ? "" : " (\(reason.encoded))")
    case .failed(let job, let reason, let task):
      var text = task?.message ?? ""
      // The log does not have the container's output.
      if case .ended(_, let reported)? = task.flatMap({ report(of: $0.id) })?.phase { text = reported }
      status.handoverAwaits = "job \(job)"
      status.handoverFailureIndex = task?.id.placedAt
      status.handoverFailure =
        "job \(job): \(reason.encoded)" + (message(text, of: job).map { ": \($0)" } ?? "")
    }
  }

  var ingressProblems: [Problem] {
    guard !state.isRehearsal else { return [] }
    return ingresses.flatMap { ingress -> [Problem] in
      let stack = ingress.stack
      var problems = ingress.conflictProblems
      if !ingress.held, ingress.holderUnheard != true {
        let details = [ingress.summary, ingress.obstacles].filter { !$0.isEmpty }.joined(separator: "; ")
        problems.append(
          Problem(
            .ingressUnheld, "ingress \(stack) is not held: \(details)", subject: stack, node: ingress.holder))
      }
      if let former = ingress.handoverFrom, state.ingresses[stack]?.handover?.isRerouting == true,
        case .failed(let job, let reason, _) = state.rerouting(ofStack: stack)
      {
        let message: FailureText =
          "ingress \(stack): visitors may still reach \(former), because of job \(job): \(reason)"
        problems.append(Problem(.ingressMoveDelayed, message, subject: stack))
      }
      if let holder = ingress.holder, state.nodes.has(holder), ingress.fitNodes.isEmpty,
        state.nodes[holder]?.satisfies(state.ingresses[stack]?.specification.constraints ?? []) == false
      {
        let message: FailureText =
          "ingress \(stack): \(holder) does not fit its constraints, and no other node can take it"
        problems.append(Problem(.ingressMoveDelayed, message, subject: stack))
      }
      // A node that could not take over matters only if no other one could.
      let hasStandby = ingress.fitNodes.contains { $0 != ingress.holder }
      for node in ingress.nodes.map(\.name) {
        guard let seen = ingressReport(stack, of: node), let obstacle = seen.obstacle,
          node == ingress.holder || seen.isInUse || !hasStandby
        else { continue }
        problems.append(
          Problem(
            .ingressFailed, "ingress \(stack): \(node) cannot hold it: \(obstacle)", subject: stack,
            node: node))
      }
      return problems
    }
  }

  private func ingressReport(_ stack: String, of node: String) -> IngressReport? {
    freshReport(of: node)?.ingress(of: stack)
  }
}
