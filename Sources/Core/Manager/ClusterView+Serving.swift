public import Cluster
import Timing

extension ClusterView {
  /// - Parameter ingress: the stack whose visitors count; nil for those of all stacks.
  public func servingJudge(ingress: String? = nil) -> ServingJudge {
    ServingJudge(
      state, reports.map { .init($0.report, silence: $0.age) }, maximumAge: maximumReportAge, ingress: ingress
    )
  }

  /// Each node that may hold a stack's ingress, or does.
  public func ingressFitness(ofStack stack: String) -> [(node: String, fitness: ServingFitness)] {
    let judge = servingJudge(ingress: stack)
    let names = state.ingressNodes(ofStack: stack).map(\.name)
    let holder = state.ingresses[stack]?.holder
    return state.nodes.values.filter { names.contains($0.name) || $0.name == holder }.map { node in
      let received = reports.first { $0.report.description.name == node.name && $0.age <= maximumReportAge }
      return (node.name, judge.fitness(asHolder: node, report: received?.report))
    }
  }

  var ingressPlacements: [DrainInput.IngressPlacement] {
    state.ingresses.map { stack, ingress in
      let nodes = ingressFitness(ofStack: stack)
      return DrainInput.IngressPlacement(
        stack: stack, holder: ingress.holder, formerHolder: ingress.handover?.node, nodes: nodes.map(\.node),
        fitNodes: nodes.filter { $0.fitness.grade < .leaving }.map(\.node))
    }
  }
}
