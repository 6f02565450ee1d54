import APIClient
import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import OperatorServer
import ServerSupport
import SwarmAPI

/// The cluster as a manager's Swarm API reaches it: its own log, and the other nodes' operator API.
struct SwarmCluster: SwarmGateway {
  let runtime: ManagerRuntime
  let node: String
  let nodes: NodeConnections
  let engine: NodeEngine

  func barrier() async throws(GatewayError) { try await runtime.barrier() }

  func submit(_ intent: Intent, origin: String) async throws(GatewayError) -> (
    outcome: Outcome, warnings: [DeployWarning]
  ) {
    let review = RouteReview(of: intent, origin: origin, in: await runtime.view())
    if let reason = review.refusal { return (.refused(reason: reason), []) }
    if let opening = review.unrequestedOpening {
      let remedy =
        "if that is intended, use `docker service update` with `--label-rm`, or `tercet deploy --prune`"
      return (.refused(reason: "\(opening); \(remedy)"), [])
    }
    let applied = try await runtime.submit(intent, request: .random(), origin: origin)
    return (applied.outcome, review.openingWarnings + review.faults + review.warnings)
  }

  func endedTasks(on node: String) async throws -> [EndedTask] {
    guard node != self.node else { return await engine.endedTasks(in: runtime.view().state) }
    let (client, endpoint) = try await nodes.connect(to: node)
    return try await client.endedTasks(ofStack: nil, at: endpoint, withinSeconds: 2)
  }

  func logs(of service: ServiceName, _ range: LogRange, on node: String) async throws
    -> LogStream<APIDocuments.LogLine>
  {
    guard node != self.node else { return try await runtime.logs(of: .service(service), range) }
    let (client, endpoint) = try await nodes.connect(to: node)
    return client.logs(of: .service(service), range, at: endpoint)
  }
}
