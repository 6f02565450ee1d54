import APIDocuments
import Cluster
import Manager

extension ViewReader {
  /// Sorted by stack.
  var ingresses: [IngressStatus] {
    state.ingresses.map { stack, ingress in
      var status = IngressStatus(
        stack: stack, addresses: ingress.specification.addresses, holder: ingress.holder,
        generation: ingress.generation)
      (status.handoverFrom, status.requestedHolder) = (ingress.handover?.node, ingress.requestedHolder)
      // The other nodes hear the holder's guard while its manager is away.
      status.held = state.nodes.keys.contains { node in
        guard let seen = ingressReport(stack, of: node), seen.generation == ingress.generation else {
          return false
        }
        let isOwnWord = ingress.holder.flatMap { ingressReport(stack, of: $0) } != nil
        return isOwnWord ? node == ingress.holder && seen.isHeld : seen.hearsHolder
      }
      status.nodes = view.ingressFitness(ofStack: stack).map { node, fitness in
        let detail = ingressReport(stack, of: node)?.obstacle.map { ": \($0)" } ?? ""
        return IngressStatus.Node(name: node, obstacle: fitness == .fit ? nil : fitness.summary + detail)
      }
      addConflicts(to: &status)
      return status
    }
  }

  var ingressProblems: [Problem] {
    ingresses.flatMap { ingress -> [Problem] in
      let stack = ingress.stack
      var problems = ingress.conflictProblems
      if !ingress.held {
        let details = [ingress.summary, ingress.obstacles].filter { !$0.isEmpty }.joined(separator: "; ")
        problems.append(
          Problem(
            .ingressUnheld, "ingress \(stack) is not held: \(details)", subject: stack, node: ingress.holder))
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
