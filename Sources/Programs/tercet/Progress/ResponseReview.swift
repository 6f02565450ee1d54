import APIClient
import APIDocuments
import Cluster

/// Asks the nodes how a stack's services answer, once their tasks are ready.
struct ResponseReview {
  let stack: Stack
  let client: OperatorClient

  /// One warning for each service that answers with errors. A node that is silent contributes nothing.
  func warnings(after report: ProgressReport) async -> [String] {
    let names = stack.services.filter { !$0.visitorPorts.isEmpty }.map { "\(stack.name)/\($0.name)" }
    guard !names.isEmpty else { return [] }
    let nodes = await client.monitoring(
      ofStack: stack.name, without: report.lostNodes + report.drainedNodes
    ).documents
    return report.services.filter { names.contains($0.name) }.compactMap { service in
      let name = service.name
      guard let evidence = nodes.failingRoute(of: name) ?? nodes.errors(of: name) else { return nil }
      let undo = service.rollout == nil ? "" : ", or undo its last update with `tercet rollback \(name)`"
      return "visitors of \(name) get errors: \(evidence); read `tercet logs \(name)`\(undo)"
    }
  }
}
