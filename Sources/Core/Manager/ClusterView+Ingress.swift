public import Cluster
import Raft

extension ClusterView {
  /// Each node that has the programs to hold a stack's ingress.
  public func ingressFitness(ofStack stack: String) -> [(node: String, fitness: IngressFitness)] {
    state.ingressNodes(ofStack: stack).map { node in
      let received = reports.first { $0.report.description.name == node.name && $0.age <= maximumReportAge }
      return (node.name, state.fitness(of: node, forIngress: stack, report: received?.report))
    }
  }

  var ingressPlacements: [DrainInput.IngressPlacement] {
    state.ingresses.map { stack, ingress in
      let nodes = ingressFitness(ofStack: stack)
      return DrainInput.IngressPlacement(
        stack: stack, holder: ingress.holder, formerHolder: ingress.handover?.node, nodes: nodes.map(\.node),
        fitNodes: nodes.filter { $0.fitness == .fit }.map(\.node))
    }
  }
}
