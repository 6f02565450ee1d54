internal import APIDocuments

extension ClientSession {
  /// The ended tasks that belong in a list of tasks. Those of a node that does not answer are left out.
  func endedTasks(for request: APIRequest, in swarm: SwarmView) async throws -> [JSON] {
    guard let gateway else { return [] }
    let nodes = try swarm.nodesWithEndedTasks(for: request)
    let tasks = await withTaskGroup(of: [EndedTask].self) { group in
      for node in nodes { group.addTask { (try? await gateway.endedTasks(on: node)) ?? [] } }
      var tasks: [EndedTask] = []
      for await some in group { tasks += some }
      return tasks
    }
    return try swarm.documents(ofEnded: tasks, request)
  }
}
