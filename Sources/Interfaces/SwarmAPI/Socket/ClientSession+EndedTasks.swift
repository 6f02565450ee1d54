internal import APIDocuments

extension ClientSession {
  /// The ended tasks that belong in a list of tasks.
  func endedTasks(for request: APIRequest, in swarm: SwarmView) async throws -> [JSON] {
    try swarm.documents(ofEnded: await endedTasks(on: swarm.nodesWithEndedTasks(for: request)), request)
  }

  /// The ended task that a client inspects; nil if it means another.
  func endedTask(_ text: String, in swarm: SwarmView) async throws -> JSON? {
    let tasks = await endedTasks(on: swarm.nodes(toAskForTask: text))
    return try swarm.document(ofEnded: text, among: tasks) ?? loggedTasks.document(of: text)
  }

  /// Those of a node that does not answer are left out.
  private func endedTasks(on nodes: [String]) async -> [EndedTask] {
    guard let gateway else { return [] }
    return await withTaskGroup(of: [EndedTask].self) { group in
      for node in nodes { group.addTask { (try? await gateway.endedTasks(on: node)) ?? [] } }
      var tasks: [EndedTask] = []
      for await some in group { tasks += some }
      return tasks
    }
  }
}
