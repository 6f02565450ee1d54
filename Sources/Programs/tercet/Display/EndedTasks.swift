import APIClient
import APIDocuments

/// The ended tasks that the nodes remember.
struct EndedTasks {
  private(set) var tasks: [EndedTask] = []
  /// Why nodes did not answer, by node.
  private(set) var failures: [String: String] = [:]

  init(
    ofStack stack: String?, sinceMilliseconds: Int64? = nil, at nodes: [OperatorClient.Manager],
    _ client: OperatorClient
  ) async {
    typealias Answer = (node: String, tasks: [EndedTask], failure: String?)
    let answers = await withTaskGroup(of: Answer.self, returning: [Answer].self) { group in
      for node in nodes {
        group.addTask {
          do {
            let tasks = try await client.endedTasks(
              ofStack: stack, sinceMilliseconds: sinceMilliseconds, at: node)
            return (node.name, tasks, nil)
          } catch {
            return (node.name, [], "\(error)")
          }
        }
      }
      var answers: [Answer] = []
      for await answer in group { answers.append(answer) }
      return answers
    }
    for answer in answers {
      tasks += answer.tasks
      failures[answer.node] = answer.failure
    }
  }
}
