import Cluster
import Raft

extension Controllers {
  /// Commits the nodes' verdict on changed parameters: rejected by one, or accepted by all that are reachable.
  func decideParameters(of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let change = database.parameterChange, change.rejection == nil else { return }
    let name = database.specification.name
    let nodes = input.state.nodes.values.filter {
      database.isValidated(on: $0) && input.silence(of: $0.name) < settings.nodeLostAfter
    }
    var accepted = 0
    for node in nodes {
      guard let verdict = input.database(name, on: node.name)?.verdict, verdict.change == change.id else {
        continue
      }
      if let rejection = verdict.rejection {
        let verdict = ParameterVerdict(change: change.id, rejection: "\(rejection) (on \(node.name))")
        return pass.propose(.databaseChange(name, .validated(verdict)))
      }
      accepted += 1
    }
    // A node that cannot run the trial, such as one with a full disk, must not block a change.
    let able = nodes.count { input.database(name, on: $0.name).map { $0.health != .diskFull } ?? false }
    guard accepted > 0, accepted >= able else { return }
    pass.propose(.databaseChange(name, .validated(ParameterVerdict(change: change.id, rejection: nil))))
  }

  /// Moves an operator's request on to the next node.
  func decideRequest(of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let request = database.request, let node = request.nodes.first else { return }
    let name = database.specification.name
    let seen = input.database(name, on: node)
    var isOver = seen?.completedRequest == request.id
    if request.kind == .restart {
      if seen?.primary == nil, seen?.follower?.isStreaming != true { isOver = false }
      if !database.members.contains(node) || input.state.nodes[node]?.health == .lost { isOver = true }
    } else if !input.state.nodes.has(node) || database.primary == node {
      isOver = true
    } else if !database.members.contains(node) {
      // It is not going to return.
      isOver =
        isOver || database.members.count > 1 || input.state.nodes[node].map(database.belongs(on:)) == false
    }
    if isOver { pass.propose(.databaseChange(name, .completed(request: request.id, node: node))) }
  }
}
